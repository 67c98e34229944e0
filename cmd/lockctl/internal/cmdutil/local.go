package cmdutil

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

// A localCall is a Call through the Unix socket. It must not act on this machine's cluster if the user means another.
type localCall struct{ *Call }

// RequestBySocket is Request through the Unix socket of a node on this machine.
func (c *Call) RequestBySocket(do Work) error {
	path, err := c.Link.FindSocket(c.Untimed)
	if err != nil {
		return err
	}
	if unused := NoToken(); c.Link.Flags.TokenFile != "" {
		return exit.With(exit.Usage, noEffect(unused.Flags, unused.Because))
	}
	useSocket := func(config *client.Config) {
		config.Addrs, config.Credentials, config.TokenFile = []string{"unix:" + path}, "", ""
	}
	return c.request(useSocket, func(ctx context.Context, c *Call) error {
		local := localCall{c}
		if err := local.checkNamedCluster(ctx); err != nil {
			return err
		}
		if local.onlyReads() { // the time to compare does not count
			var cancel context.CancelFunc
			ctx, cancel = c.WithTimeout(c.Untimed, 0)
			defer cancel()
		}
		return do(ctx, c)
	})
}

// onlyReads reports whether the command changes nothing, and so must work without a quorum.
func (c localCall) onlyReads() bool { return c.command.Reach == EitherWay }

// compareTimeout limits each attempt to find out which cluster an address belongs to.
const compareTimeout = 2 * time.Second

// tokenCheckTimeout is how long a command that works without a quorum waits for the check of a token.
const tokenCheckTimeout = time.Second

var errOtherCluster = errors.New("it names another cluster")

// checkNamedCluster returns an error unless --addr and --credentials name c.Cluster, which is reached through
// a Unix socket. A variable may be left over from other work, so it only causes a warning.
func (c localCall) checkNamedCluster(ctx context.Context) error {
	socket, source := c.Link.Config.Addrs[0], c.Link.Flags.Credentials
	addrs := slices.DeleteFunc(client.SplitAddrs(c.Link.addr), func(addr string) bool { return addr == socket })
	if len(addrs) == 0 && source == "" {
		if c.Link.addr+c.Link.Socket == "" {
			c.warnOfIgnoredVariable(ctx)
		}
		return nil
	}
	status, err := c.Cluster.Status(ctx)
	if err != nil {
		return err
	}
	flag := "--credentials"
	if source != "" {
		err = c.compareCredentials(ctx, status)
	}
	if err == nil && len(addrs) > 0 {
		flag, err = "--addr", c.compareAddresses(ctx, status, addrs)
	}
	if err == nil {
		c.warnOfStrangers(ctx, status, addrs)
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
func (c localCall) warnOfStrangers(ctx context.Context, local *api.Status, addrs []string) {
	isMember := func(addr string) bool { return credentials.NamesMember(ctx, []string{addr}, local) }
	strangers := slices.DeleteFunc(slices.Clone(addrs), isMember)
	if len(strangers) > 0 && len(strangers) < len(addrs) {
		c.Out.Say("warning: this command works on the cluster of this machine, which has no member at %s",
			strings.Join(strangers, ", "))
	}
}

// compareCredentials returns nil if --credentials belongs to the local cluster, which has that status. A restored
// copy accepts the same tokens, and two clusters may share a key, so neither is enough alone.
func (c localCall) compareCredentials(ctx context.Context, local *api.Status) error {
	content, err := credentials.Read(c.Link.Flags.Credentials)
	if err != nil {
		return err
	}
	hasCA := credentials.HasCAOf(content, local)
	if hasCA && (c.Link.addr != "" || credentials.NamesMember(ctx, content.Addresses, local)) {
		return nil // the check of the token would need a leader
	}
	hasToken := c.mayHaveToken(ctx)
	if !hasToken && !hasCA {
		return errors.New("its token does not work here")
	}
	if c.Link.addr != "" { // it overrides the addresses
		return nil
	}
	err = c.compareAddresses(ctx, local, content.Addresses)
	if hasToken && hasCA && !errors.Is(err, errOtherCluster) { // the members may have moved since
		return nil
	}
	return err
}

// mayHaveToken reports false if the local cluster refuses the token of --credentials. That needs a quorum, so a
// command that only reads does not wait long for it.
func (c localCall) mayHaveToken(ctx context.Context) bool {
	if c.onlyReads() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, tokenCheckTimeout)
		defer cancel()
	}
	_, err := c.Link.AccessWith(ctx, c.Cluster, c.Link.Flags.Credentials)
	return exit.Code(ctx, err) != exit.Denied
}

// compareAddresses returns nil if addrs lead to the local cluster, which has that status.
func (c localCall) compareAddresses(ctx context.Context, local *api.Status, addrs []string) error {
	if credentials.NamesMember(ctx, addrs, local) {
		return nil
	}
	// They may be those of a load balancer.
	authority, _ := c.Cluster.ClientAuthority(ctx) // without it, only the status can tell
	given, err := c.Link.Named()
	if err != nil {
		return err
	}
	config := given.Config()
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
func (c localCall) warnOfIgnoredVariable(ctx context.Context) {
	if path := c.Env.Get("LOCKD_SOCKET"); path != "" && "unix:"+path != c.Link.Config.Addrs[0] {
		c.Out.Say("warning: only lockd reads LOCKD_SOCKET. This command uses %s: for another, give --socket",
			c.Link.Config.Addrs[0])
	}
	named, _ := c.Link.Named() // FindSocket has reported an error
	variable, addrs := "LOCKD_ADDR", named.Addrs
	if source := named.Credentials; len(addrs) == 0 && source != "" {
		if content, err := credentials.Read(source); err == nil {
			variable, addrs = "LOCKD_CREDENTIALS", content.Addresses
		}
	}
	if c.Env.Get(variable) == "" {
		variable = "the cluster of the outer lock"
	}
	if len(addrs) == 0 || strings.HasPrefix(addrs[0], "unix:") {
		return
	}
	if local, err := c.Cluster.Status(ctx); err == nil && !credentials.NamesMember(ctx, addrs, local) {
		c.Out.Say("warning: this command ignores %s, and works on the cluster of this machine, at %s",
			variable, c.Link.Config.Addrs[0])
	}
}
