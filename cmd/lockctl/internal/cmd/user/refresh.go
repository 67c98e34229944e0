package user

import (
	"context"
	"crypto/x509"
	"errors"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/credentials"
	"lockd/cmd/lockctl/internal/exit"
)

// trustTimeout is how long a command that has written credentials waits for the nodes' certificates.
const trustTimeout = 2 * time.Second

// Refresh is "lockctl user refresh".
func Refresh() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "refresh", Usage: "write the current addresses and CA into a credentials file", ArgsUsage: "FILE",
		Description: `The token stays, and nothing changes in the cluster, so you can repeat this. Away from a node,
FILE itself gives access, and a new CA comes from --cacert: the output of "sudo lockctl ca".
The CA of a tls-cert always comes from --cacert. lockctl warns if FILE does not trust a node.

  sudo lockctl user refresh ci.lockd
  lockctl user refresh ci.lockd --cacert lockd-ca.pem`,
		Least: 1, Most: 1, Reach: cmdutil.ByItself, KeepsCA: true,
		Unused: []cmdutil.Unused{{Flags: "credentials token-file", Because: "this command uses the token in FILE"}},
		Run:    refreshFile,
	}
}

func refreshFile(ctx context.Context, c *cmdutil.Call) error {
	content, err := credentials.ReadFile(c.Args[0])
	if err != nil {
		return exit.With(exit.Refused, err)
	}
	choose := func(config *client.Config) {
		_, noSocket := c.Link.FindSocket(ctx)
		isRemote := len(config.Addrs) > 0 && !strings.HasPrefix(config.Addrs[0], "unix:")
		config.Credentials, config.TokenFile = "", ""
		if noSocket != nil || isRemote {
			config.Credentials = c.Args[0]
		}
	}
	return c.WithCluster(choose, func(ctx context.Context, c *cmdutil.Call) error {
		ctx, cancel := c.WithTimeout(ctx, 0)
		defer cancel()
		return advice.Refusal(c.Out, refresh(ctx, c, c.Cluster, c.Args[0], content))
	})
}

// refresh rewrites the file at path, which has that content.
func refresh(
	ctx context.Context, c *cmdutil.Call, cluster *client.Client, path string, content *api.Credentials,
) error {
	if _, err := c.Link.AccessWith(ctx, cluster, path); err != nil { // the file may be of another cluster
		return err
	}
	status, err := cluster.Status(ctx)
	if err != nil {
		return err
	}
	authority, err := authorityFor(ctx, c, cluster, content)
	if err != nil {
		return err
	}
	if err := credentials.Update(content, status, authority); err != nil {
		return exit.With(exit.Refused, err)
	}
	if err := credentials.Replace(path, content); err != nil {
		return err
	}
	c.Out.Say("refreshed the credentials of %s in %s. The token is the same, and the addresses are %s",
		content.User, path, strings.Join(content.Addresses, ","))
	warnOfUntrustedNodes(ctx, c, content)
	return nil
}

// authorityFor returns the certificates that a refresh writes into content, or "" if its CA stays.
func authorityFor(
	ctx context.Context, c *cmdutil.Call, cluster *client.Client, content *api.Credentials,
) (string, error) {
	given := credentials.WithOriginalCAs(certificatesIn(c.Link.Config.CACert), content.CA)
	if isSocket := c.Link.Config.Credentials == ""; isSocket && given == "" && credentials.HasClusterCA(content) {
		own, err := cluster.ClientAuthority(ctx)
		return string(own), err
	}
	if !credentials.HasConstrainedCA(given) {
		return given, nil
	}
	own, err := cluster.ClientAuthority(ctx)
	return credentials.WithOriginalCAs(given, string(own)), err
}

// warnOfUntrustedNodes does not fail the command, because clients may use LOCKD_CACERT or a load balancer.
func warnOfUntrustedNodes(ctx context.Context, c *cmdutil.Call, content *api.Credentials) {
	ctx, cancel := context.WithTimeout(ctx, trustTimeout)
	defer cancel()
	err := credentials.CheckTrust(ctx, content)
	if err == nil {
		return
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		c.Out.Say("warning: these credentials do not trust the certificate of %s", line)
	}
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		c.Out.Say("put the output of `sudo lockctl ca` and the CA of any tls-cert into both-cas.pem, " +
			"and run `lockctl user refresh FILE --cacert both-cas.pem`")
	}
}
