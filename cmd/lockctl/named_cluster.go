package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/credentials"
	"lockd/cmd/lockctl/internal/exit"
)

// compareTimeout limits each attempt to find out which cluster an address belongs to.
const compareTimeout = 2 * time.Second

// tokenCheckTimeout is how long a command that works without a quorum waits for the check of a token.
const tokenCheckTimeout = time.Second

var errOtherCluster = errors.New("it names another cluster")

// checkNamedCluster returns an error unless --addr and --credentials name the cluster of r, which is connected to
// a Unix socket. A variable may be left over from other work, so it only causes a warning.
func (a *app) checkNamedCluster(ctx context.Context, r *request) error {
	socket, source := a.config.Addrs[0], r.String("credentials")
	addrs := slices.DeleteFunc(client.SplitAddrs(r.String("addr")), func(addr string) bool { return addr == socket })
	if len(addrs) == 0 && source == "" {
		if r.String("addr")+r.String("socket") == "" {
			a.warnOfIgnoredVariable(ctx, r)
		}
		return nil
	}
	status, err := r.cluster.Status(ctx)
	if err != nil {
		return err
	}
	flag := "--credentials"
	if source != "" {
		err = a.compareCredentials(ctx, r, status)
	}
	if err == nil && len(addrs) > 0 {
		flag, err = "--addr", a.compareAddresses(ctx, r, status, addrs)
	}
	if err == nil {
		a.warnOfStrangers(ctx, status, addrs)
		return nil
	}
	if !errors.Is(err, errOtherCluster) {
		err = fmt.Errorf("it may name another cluster: %w", err)
	}
	return exit.With(exit.Refused, fmt.Errorf("this command works only on the cluster of this machine, at %s, "+
		"and cannot follow %s, because %w\nNothing was changed. "+
		"Run it without %[2]s on a member of the cluster that you mean. "+
		"If this machine has several nodes, name one with --socket", socket, flag, err))
}

// warnOfStrangers warns if only some of addrs are those of members. The others may be out of date.
func (a *app) warnOfStrangers(ctx context.Context, local *api.Status, addrs []string) {
	isMember := func(addr string) bool { return credentials.NamesMember(ctx, []string{addr}, local) }
	if strangers := slices.DeleteFunc(slices.Clone(addrs), isMember); len(strangers) > 0 && len(strangers) < len(addrs) {
		a.out.Say("warning: this command works on the cluster of this machine, which has no member at %s",
			strings.Join(strangers, ", "))
	}
}

// compareCredentials returns nil if --credentials belongs to the local cluster, which has that status. A restored
// copy accepts the same tokens, and two clusters may share a key, so neither is enough alone.
func (a *app) compareCredentials(ctx context.Context, r *request, local *api.Status) error {
	content, err := credentials.Read(r.String("credentials"))
	if err != nil {
		return err
	}
	hasCA := credentials.HasCAOf(content, local)
	if hasCA && (r.String("addr") != "" || credentials.NamesMember(ctx, content.Addresses, local)) {
		return nil // the check of the token would need a leader
	}
	hasToken := a.mayHaveToken(ctx, r)
	if !hasToken && !hasCA {
		return errors.New("its token does not work here")
	}
	if r.String("addr") != "" { // it overrides the addresses
		return nil
	}
	err = a.compareAddresses(ctx, r, local, content.Addresses)
	if hasToken && hasCA && !errors.Is(err, errOtherCluster) { // the members may have moved since
		return nil
	}
	return err
}

// mayHaveToken reports false if the local cluster refuses the token of --credentials. That needs a quorum, so a
// command that only reads does not wait long for it.
func (a *app) mayHaveToken(ctx context.Context, r *request) bool {
	if onlyReads(r) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, tokenCheckTimeout)
		defer cancel()
	}
	_, err := a.accessWith(ctx, r.cluster, r.String("credentials"))
	return exit.Code(ctx, err) != exit.Denied
}

// compareAddresses returns nil if addrs lead to the local cluster, which has that status.
func (a *app) compareAddresses(ctx context.Context, r *request, local *api.Status, addrs []string) error {
	if credentials.NamesMember(ctx, addrs, local) {
		return nil
	}
	// They may be those of a load balancer.
	authority, _ := r.cluster.ClientAuthority(ctx) // without it, only the status can tell
	config, err := a.configFromFlags(r.Context)
	if err != nil {
		return err
	}
	config.Addrs = addrs
	named, err := statusWith(ctx, config)
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, compareTimeout)
		defer cancel()
		if credentials.IsSignedBy(ctx, addrs, authority) {
			return nil
		}
		return err
	}
	for _, m := range named.Members {
		if slices.ContainsFunc(local.Members, func(own api.Member) bool { return own.MemberID == m.MemberID }) {
			return nil
		}
	}
	return errOtherCluster
}

func statusWith(ctx context.Context, config client.Config) (*api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	cluster, err := client.New(config)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cluster.Close(ctx) }() // it has no session that could fail to end
	return cluster.Status(ctx)
}

// warnOfIgnoredVariable warns if the variable that selects the cluster of other commands names no local member.
func (a *app) warnOfIgnoredVariable(ctx context.Context, r *request) {
	if path := a.env.Get("LOCKD_SOCKET"); path != "" && "unix:"+path != a.config.Addrs[0] {
		a.out.Say("warning: only lockd reads LOCKD_SOCKET. This command uses %s: for another, give --socket",
			a.config.Addrs[0])
	}
	named, _ := a.namedCluster(r.Context) // findSocket has reported an error
	variable, addrs := "LOCKD_ADDR", named.Addrs
	if source := named.Credentials; len(addrs) == 0 && source != "" {
		if content, err := credentials.Read(source); err == nil {
			variable, addrs = "LOCKD_CREDENTIALS", content.Addresses
		}
	}
	if a.env.Get(variable) == "" {
		variable = "the cluster of the outer lock"
	}
	if len(addrs) == 0 || strings.HasPrefix(addrs[0], "unix:") {
		return
	}
	if local, err := r.cluster.Status(ctx); err == nil && !credentials.NamesMember(ctx, addrs, local) {
		a.out.Say("warning: this command ignores %s, and works on the cluster of this machine, at %s",
			variable, a.config.Addrs[0])
	}
}
