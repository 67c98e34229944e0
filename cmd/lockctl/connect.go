package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
)

// connect returns a client as the flags and the environment say. change may adapt its
// configuration.
func (a *app) connect(c *cli.Context, change func(*client.Config)) (*client.Client, error) {
	config, err := a.configure(c, change)
	if err != nil {
		return nil, err
	}
	a.config = config
	a.isUnconfigured = len(config.Addrs) == 0 && config.Credentials == ""
	return client.New(config)
}

// configure returns the configuration for connect.
func (a *app) configure(c *cli.Context, change func(*client.Config)) (client.Config, error) {
	if c.Duration("timeout") <= 0 {
		return client.Config{}, exit.Usagef("--timeout %v: choose a positive duration", c.Duration("timeout"))
	}
	config, err := a.configFromFlags(c)
	if err != nil {
		return config, err
	}
	if change != nil {
		change(&config)
	}
	if len(config.Addrs) == 0 && config.Credentials == "" && config.TokenFile == "" {
		switch path, err := a.findSocket(c); {
		case err == nil:
			config.Addrs = []string{"unix:" + path}
		case exit.Code(c.Context, err) == exit.Denied:
			a.socketDenied = true
		}
	}
	return config, checkConnectionFlags(c, config)
}

// configFromFlags returns the configuration that the flags and the environment give.
func (a *app) configFromFlags(c *cli.Context) (client.Config, error) {
	named, err := a.namedCluster(c)
	return named.Config(), err
}

// namedCluster returns the cluster of the environment, with the flags in place of its fields. A command that names
// a cluster with a flag inherits nothing from an outer lock.
func (a *app) namedCluster(c *cli.Context) (named lockenv.Cluster, err error) {
	if c.IsSet("addr") || c.IsSet("credentials") || c.IsSet("socket") {
		named = a.env.OwnCluster()
	} else {
		named, err = a.env.Cluster()
	}
	if c.IsSet("addr") {
		named.Addrs = client.SplitAddrs(c.String("addr"))
	}
	for flag, field := range named.Files() {
		if c.IsSet(flag) {
			*field = c.String(flag)
		}
	}
	return named, err
}

// checkConnectionFlags refuses a flag that has no effect on a client with config.
func checkConnectionFlags(c *cli.Context, config client.Config) error {
	hasAddrVariable := !c.IsSet("addr") && len(config.Addrs) > 0
	hasTokenVariable := !c.IsSet("token-file") && config.TokenFile != ""
	if c.IsSet("credentials") && hasAddrVariable && hasTokenVariable {
		return exit.Usagef("LOCKD_ADDR and LOCKD_TOKEN_FILE override --credentials: unset them, or leave it out")
	}
	isTLS := func(addr string) bool { return strings.HasPrefix(strings.ToLower(addr), "https:") }
	if len(config.Addrs) == 0 || slices.ContainsFunc(config.Addrs, isTLS) || comparesClusters(c) {
		return nil
	}
	if (client.Config{Addrs: config.Addrs}).Validate() != nil {
		return nil // client.New refuses them, without repeating what may be a secret
	}
	for _, flag := range []string{"cacert", "client-cert", "client-key"} {
		goesIntoFile := flag == "cacert" && slices.Contains(credentialsWriters, c.Command.HelpName)
		if c.IsSet(flag) && !goesIntoFile {
			return exit.Usagef("--%s has no effect, because the connection to %s has no TLS: leave it out, "+
				"or give an https:// address", flag, config.Addrs[0])
		}
	}
	return nil
}

// credentialsWriters are the commands that write --cacert into a credentials file.
var credentialsWriters = []string{"lockctl user add", "lockctl user rotate", "lockctl user refresh"}

// comparesClusters reports whether a command for the Unix socket may also contact the cluster that its flags name.
func comparesClusters(c *cli.Context) bool {
	hasSocketFlag := slices.ContainsFunc(c.Command.Flags, func(f cli.Flag) bool { return f.Names()[0] == "socket" })
	return hasSocketFlag && (c.IsSet("addr") || c.IsSet("credentials"))
}
