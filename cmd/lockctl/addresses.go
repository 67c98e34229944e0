package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
)

const (
	// noticeTimeout is how long a command that has done its work waits for the list of voters.
	noticeTimeout = 500 * time.Millisecond
	// addressTimeout is how long "status" and "check" try each address.
	addressTimeout = 1500 * time.Millisecond
)

func (a *app) hasAddrsOfCredentials() bool {
	return a.config.Credentials != "" && len(a.config.Addrs) == 0
}

// tooFewVoters returns a problem if the cluster can outlive all of the voters that the given addresses
// name. The client of lockctl learns the others, but each new process starts from these again.
func (a *app) tooFewVoters(given, voters []string) (p problem, found bool) {
	reached := 0
	for _, url := range voters {
		if hasURL(given, url) {
			reached++
		}
	}
	source, remedy := "LOCKD_ADDR or --addr", "use "+strings.Join(voters, ",")
	if a.hasAddrsOfCredentials() {
		source = "the credentials"
		remedy = "get new ones with `lockctl user rotate NAME`, or set LOCKD_ADDR=" + strings.Join(voters, ",")
	}
	what := fmt.Sprintf("the addresses in %s are out of date: they reach %d of %d voters", source, reached, len(voters))
	return problem{levelWarning, what, remedy}, 2*reached < len(voters)
}

func hasURL(list []string, url string) bool {
	return slices.ContainsFunc(list, func(other string) bool { return strings.EqualFold(other, url) })
}

// noteOldCredentials warns if the addresses in the credentials reach too few voters. outcome is that
// of the command: only a cluster that has served it is asked.
func (a *app) noteOldCredentials(ctx context.Context, cluster *client.Client, outcome error) {
	code := exit.Code(ctx, outcome)
	if !a.hasAddrsOfCredentials() || code != exit.OK && code != exit.Refused && code != exit.Occupied {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	got, err := cluster.Voters(ctx)
	if err != nil {
		return // the command does not depend on it
	}
	given := cluster.Addrs()
	// If no address is a member's, the answer came through a proxy.
	isDirect := hasURL(given, got.Self) ||
		slices.ContainsFunc(got.ClientURLs, func(url string) bool { return hasURL(given, url) })
	if p, found := a.tooFewVoters(given, got.ClientURLs); found && isDirect {
		a.sayProblem(p)
	}
}

// findAddressProblems tries the addresses that lockctl was given, as a client would. It is no problem
// that somebody names a single node or a proxy on purpose.
func (a *app) findAddressProblems(ctx context.Context, cluster *client.Client, s *api.Status) (found []problem) {
	given := cluster.Addrs()
	var members, voters, toTry []string
	names := make(map[string]string)
	for _, m := range s.Members {
		members = append(members, m.ClientURL)
		if m.ClientURL != "" && m.Suffrage == "voter" && m.State != api.MemberLeaving {
			voters = append(voters, m.ClientURL)
		}
		seemsUsable := m.Healthy && certificateFault(m, time.Now()) == "" // findProblems reports the others
		if seemsUsable && m.ID != s.Node && hasURL(given, m.ClientURL) && names[m.ClientURL] == "" {
			names[m.ClientURL], toTry = m.ID, append(toTry, m.ClientURL)
		}
	}
	strangers := slices.DeleteFunc(slices.Clone(given), func(url string) bool { return hasURL(members, url) })
	outdated, isOutdated := a.tooFewVoters(given, voters)
	isOutdated = isOutdated && (a.hasAddrsOfCredentials() || len(strangers) > 0 && len(given) > 1)
	if isOutdated {
		toTry = append(toTry, strangers...)
	}
	for i, err := range a.tryAddresses(ctx, toTry) {
		switch name := names[toTry[i]]; {
		case name == "" && err == nil: // a proxy, or another name of a node
			isOutdated = false
		case name != "" && err != nil && ctx.Err() == nil:
			lines := strings.Split(err.Error(), "\n") // the last one is about the address
			what := fmt.Sprintf("%s runs, but clients cannot use it: %s", name, strings.TrimSpace(lines[len(lines)-1]))
			found = append(found, problem{levelWarning, what, "look at its certificate and the way to its client port"})
		}
	}
	if isOutdated {
		found = append(found, outdated)
	}
	return found
}

// tryAddresses returns for each address nil if a node answers there, and otherwise why not.
func (a *app) tryAddresses(ctx context.Context, addrs []string) []error {
	ctx, cancel := context.WithTimeout(ctx, addressTimeout)
	defer cancel()
	errs := make([]error, len(addrs))
	var trying sync.WaitGroup
	for i, addr := range addrs {
		config := a.config
		config.Addrs = []string{addr}
		trying.Go(func() {
			node, err := client.New(config)
			if err == nil {
				_, err = node.Leader(ctx)
				_ = node.Close(ctx) // it has no session that could fail to end
			}
			if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Node == "" {
				errs[i] = err
			}
		})
	}
	trying.Wait()
	return errs
}

// clientAdvice says what clients need after the members with these names or ids have left. before is
// the status from before that, or nil.
func clientAdvice(before *api.Status, names []string) string {
	addresses := "`lockctl status` shows them"
	if before != nil {
		var urls, silent []string
		for _, m := range before.Members {
			switch {
			case slices.Contains(names, m.ID), slices.Contains(names, m.MemberID), m.State == api.MemberLeaving:
			case m.ClientURL == "":
				silent = append(silent, m.ID)
			default:
				urls = append(urls, m.ClientURL)
			}
		}
		addresses = "LOCKD_ADDR=" + strings.Join(urls, ",")
		if len(silent) > 0 {
			addresses += " and the address of " + strings.Join(silent, " and ")
		}
	}
	return "clients need the addresses of the members that stay: " + addresses + `
Credentials keep the addresses of the day on which they were made. Give each user new ones: lockctl user rotate NAME.
Running clients learn the voters by themselves only over TLS with the cluster's own CA, and only until they exit.
Update load balancers and Prometheus, too.`
}
