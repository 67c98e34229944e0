package health

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/hostname"
)

const (
	// noticeTimeout is how long a command that has done its work waits for the list of voters.
	noticeTimeout = 500 * time.Millisecond
	// addressTimeout is how long "status" and "check" try each address.
	addressTimeout = 1500 * time.Millisecond
)

// FromCredentials reports whether a client with config takes its addresses from the credentials.
func FromCredentials(config client.Config) bool {
	return config.Credentials != "" && len(config.Addrs) == 0
}

// tooFewVoters returns a problem if the cluster can outlive all of the voters that the given addresses
// name. The client of lockctl learns the others, but each new process starts from these again.
func tooFewVoters(config client.Config, given, voters []string) (p Problem, found bool) {
	reached := 0
	for _, url := range voters {
		if hasURL(given, url) {
			reached++
		}
	}
	source, remedy := "LOCKD_ADDR or --addr", "use "+strings.Join(voters, ",")
	if FromCredentials(config) {
		source = "the credentials"
		remedy = "update them with `lockctl user refresh FILE`, or set LOCKD_ADDR=" + strings.Join(voters, ",")
	}
	what := fmt.Sprintf("the addresses in %s are out of date: they reach %d of %d voters", source, reached, len(voters))
	return Problem{levelWarning, what, remedy}, 2*reached < len(voters)
}

func hasURL(list []string, url string) bool {
	return slices.ContainsFunc(list, func(other string) bool { return strings.EqualFold(other, url) })
}

// NoteOldCredentials warns if the addresses in the credentials reach too few voters. outcome is that
// of the command: only a cluster that has served it is asked.
func NoteOldCredentials(
	ctx context.Context, out *render.Printer, cluster *client.Client, config client.Config, outcome error,
) {
	code := exit.Code(ctx, outcome)
	if !FromCredentials(config) || code != exit.OK && code != exit.Refused && code != exit.Occupied {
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
	if p, found := tooFewVoters(config, given, got.ClientURLs); found && isDirect {
		p.Say(out)
	}
}

// findAddressProblems tries the addresses that lockctl was given, as a client would. It is no problem
// that somebody names a single node or a proxy on purpose.
func findAddressProblems(
	ctx context.Context, cluster *client.Client, config client.Config, s *api.Status,
) (found []Problem) {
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
	outdated, isOutdated := tooFewVoters(config, given, voters)
	isOutdated = isOutdated && (FromCredentials(config) || len(strangers) > 0 && len(given) > 1)
	if isOutdated || len(given) > 1 {
		toTry = append(toTry, strangers...)
	}
	for i, err := range tryAddresses(ctx, config, toTry) {
		switch name := names[toTry[i]]; {
		case name == "" && err == nil: // a proxy, or another name of a node
			isOutdated = false
		case name == "":
			if rejected, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
				what := fmt.Sprintf("clients reject the certificate of %s: %v", toTry[i], rejected.Err)
				found = append(found, Problem{levelWarning, what, "give them its CA, and an address that it names"})
			}
		case err != nil && ctx.Err() == nil:
			lines := strings.Split(err.Error(), "\n") // the last one is about the address
			what := fmt.Sprintf("%s runs, but clients cannot use it: %s", name, strings.TrimSpace(lines[len(lines)-1]))
			found = append(found,
				Problem{levelWarning, what, "look at its certificate and the route to its client port"})
		}
	}
	if isOutdated {
		found = append(found, outdated)
	}
	return found
}

// findLoopback returns a warning about the members whose client URL leads to loopback, or "". A caller who has
// named such a URL of a cluster on one machine knows that.
func findLoopback(given []string, s *api.Status) string {
	var names []string
	for _, m := range s.Members {
		isKnown := slices.ContainsFunc(given, isLoopback) && isLoopback("//"+m.PeerAddr)
		if isLoopback(m.ClientURL) && !isKnown {
			names = append(names, m.ID)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("warning: no other machine can use %s, whose clients are sent to a loopback address",
		strings.Join(names, ", "))
}

// findClosedPort returns a warning if the node asked through a Unix socket advertises an address that refuses
// connections, or "". A firewall may still forward those of other machines.
func findClosedPort(ctx context.Context, given []string, s *api.Status) string {
	self := slices.IndexFunc(s.Members, func(m api.Member) bool { return m.ID == s.Node })
	if self < 0 || !strings.HasPrefix(given[0], "unix:") {
		return ""
	}
	addresses := []string{s.Members[self].PeerAddr}
	if u, err := url.Parse(s.Members[self].ClientURL); err == nil {
		addresses = append(addresses, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	}
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	for _, address := range addresses {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			return fmt.Sprintf("warning: %s advertises %s, where nothing listens", s.Node, address)
		}
	}
	return ""
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	return err == nil && hostname.IsLoopback(u.Hostname())
}

// findObstacles returns what the members know to fail a new connection, now or within the time ahead.
func findObstacles(s *api.Status, ahead time.Duration, now time.Time) (found []Problem) {
	for _, o := range s.Obstacles {
		found = append(found, Problem{levelWarning, o.Member + " reports: " + o.Text, o.Remedy})
	}
	for _, m := range s.Members {
		if c := m.Certificate; c != nil && c.NotAfter.After(now) && c.NotAfter.Sub(now) < ahead {
			what := fmt.Sprintf("the certificate of %s expires at %s", m.ID, c.NotAfter.Format(time.RFC3339))
			found = append(found, Problem{levelWarning, what, "replace the files of its tls-cert"})
		}
	}
	return found
}

// tryAddresses returns for each address nil if a node answers there, and otherwise why not.
func tryAddresses(ctx context.Context, config client.Config, addrs []string) []error {
	ctx, cancel := context.WithTimeout(ctx, addressTimeout)
	defer cancel()
	errs := make([]error, len(addrs))
	var trying sync.WaitGroup
	for i, addr := range addrs {
		config := config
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
