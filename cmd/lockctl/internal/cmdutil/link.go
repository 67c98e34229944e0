package cmdutil

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
)

// A Link finds the cluster from the common flags and the environment.
type Link struct {
	// Flags has the values of the flags that name files. None is empty if it was given.
	Flags lockenv.Cluster
	// Socket is --socket.
	Socket string
	// Timeout is --timeout, and HasOwnTimeout says that it was given.
	Timeout       time.Duration
	HasOwnTimeout bool
	// Config is that of the last client that Connect has made.
	Config client.Config

	addr    string
	env     lockenv.Env
	line    *cmdline.Line
	command *Command
	// socketDenied says that lockctl would have used the Unix socket of a node, if it were root.
	socketDenied bool
	// isUnconfigured says that lockctl has fallen back to the default addresses.
	isUnconfigured bool
}

// Connect returns a client as the flags and the environment say. change may adapt its configuration.
func (l *Link) Connect(ctx context.Context, change func(*client.Config)) (*client.Client, error) {
	if l.Timeout <= 0 {
		return nil, exit.Usagef("--timeout %v: choose a positive duration", l.Timeout)
	}
	named, err := l.Named()
	if err != nil {
		return nil, err
	}
	config := named.Config()
	config.Name = cmp.Or(l.command.ClientName, config.Name)
	if change != nil {
		change(&config)
	}
	if len(config.Addrs) == 0 && config.Credentials == "" && config.TokenFile == "" {
		switch path, err := l.FindSocket(ctx); {
		case err == nil:
			config.Addrs = []string{"unix:" + path}
		case exit.Code(ctx, err) == exit.Denied:
			l.socketDenied = true
		}
	}
	if err := l.checkFlags(config); err != nil {
		return nil, err
	}
	l.Config, l.isUnconfigured = config, len(config.Addrs) == 0 && config.Credentials == ""
	return client.New(config)
}

// Named returns the cluster of the environment, with the flags in place of its fields. A command that names a cluster
// with a flag inherits nothing from an outer lock.
func (l *Link) Named() (named lockenv.Cluster, err error) {
	if l.addr != "" || l.Flags.Credentials != "" || l.Socket != "" {
		named = l.env.OwnCluster()
	} else {
		named, err = l.env.Cluster()
	}
	if l.addr != "" {
		named.Addrs = client.SplitAddrs(l.addr)
	}
	given := l.Flags.Files()
	for flag, field := range named.Files() {
		*field = cmp.Or(*given[flag], *field)
	}
	return named, err
}

// ToInherit returns the cluster that the commands under a lock must use.
func (l *Link) ToInherit(ctx context.Context) (lockenv.Cluster, error) {
	named, err := l.Named()
	if err != nil || len(named.Addrs) > 0 || named.Credentials != "" || named.TokenFile != "" {
		return named, err
	}
	// Those commands find the socket of an installed node by themselves, if they may use it.
	if path, err := l.FindSocket(ctx); err == nil && !filepath.IsAbs(path) {
		named.Addrs = []string{"unix:" + path}
	}
	return named, nil
}

// checkFlags refuses a flag that has no effect on a client with config.
func (l *Link) checkFlags(config client.Config) error {
	hasAddrVariable := l.addr == "" && len(config.Addrs) > 0
	hasTokenVariable := l.Flags.TokenFile == "" && config.TokenFile != ""
	if l.Flags.Credentials != "" && hasAddrVariable && hasTokenVariable {
		return exit.Usagef("LOCKD_ADDR and LOCKD_TOKEN_FILE override --credentials: unset them, or leave it out")
	}
	isTLS := func(addr string) bool { return strings.HasPrefix(strings.ToLower(addr), "https:") }
	// A command for the Unix socket may also contact the cluster that its flags name.
	comparesClusters := l.command.hasSocketFlag() && (l.addr != "" || l.Flags.Credentials != "")
	if len(config.Addrs) == 0 || slices.ContainsFunc(config.Addrs, isTLS) || comparesClusters {
		return nil
	}
	if (client.Config{Addrs: config.Addrs}).Validate() != nil {
		return nil // client.New refuses them, without repeating what may be a secret
	}
	for _, flag := range []string{"cacert", "client-cert", "client-key"} {
		goesIntoFile := flag == "cacert" && l.command.KeepsCA
		if *l.Flags.Files()[flag] != "" && !goesIntoFile {
			return exit.Usagef("--%s has no effect, because the connection to %s has no TLS: leave it out, "+
				"or give an https:// address", flag, config.Addrs[0])
		}
	}
	return nil
}

// AccessWith asks cluster whose token the credentials file at path contains.
func (l *Link) AccessWith(ctx context.Context, cluster *client.Client, path string) (*api.Access, error) {
	config := l.Config
	if len(config.Addrs) == 0 {
		config.Addrs = cluster.Addrs()
	}
	config.Credentials, config.TokenFile = path, ""
	user, err := client.New(config)
	if err != nil {
		return nil, err
	}
	defer func() { _ = user.Close(ctx) }() // it has no session that could fail to end
	return user.Access(ctx)
}
