package user

import (
	"context"
	"errors"
	"fmt"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/credentials"
	"lockd/cmd/lockctl/internal/exit"
)

// CA is "lockctl ca".
func CA() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "ca", Usage: "print the cluster's CA, for a browser, curl or a proxy",
		Description: `The output is a copy of the CA with name constraints. It vouches for the cluster's present DNS
names and for private IP addresses. If a member has a public IP address, it vouches for all
addresses of that IP version. Save it again when the cluster gets a new name.

Away from a node, lockctl asks the cluster of your credentials, and adds their other CAs,
such as that of a --tls-cert.

  sudo lockctl ca > lockd-ca.pem`,
		Reach: cmdutil.EitherWay, Unused: []cmdutil.Unused{cmdutil.OneFormat(), cmdutil.NoToken()},
		Run: showAuthority,
	}
}

func showAuthority(ctx context.Context, c *cmdutil.Call) error {
	named, err := c.Link.Named()
	if err != nil {
		return err
	}
	source := named.Credentials
	if _, err := c.Link.FindSocket(ctx); err == nil || source == "" || c.Link.Socket != "" {
		return c.RequestBySocket(func(ctx context.Context, c *cmdutil.Call) error { return printAuthority(ctx, c, "") })
	}
	content, err := credentials.Read(source)
	if err != nil {
		return exit.With(exit.Usage, err)
	}
	if content.CA == "" {
		return exit.With(exit.Refused, errors.New("the credentials contain no CA: "+
			"the nodes speak plain HTTP, or have certificates of another authority"))
	}
	if !credentials.HasClusterCA(content) {
		_, err = fmt.Fprint(c.Out.Stdout, content.CA)
		return err
	}
	return c.Request(func(ctx context.Context, c *cmdutil.Call) error { // only a node can sign the copy
		return printAuthority(ctx, c, credentials.OtherCAs(content.CA))
	})
}

// printAuthority prints the constrained copy of the cluster's CA, and then others. It never prints the original in
// its place, because the user may import the output into a browser.
func printAuthority(ctx context.Context, c *cmdutil.Call, others string) error {
	text, err := c.Cluster.ConstrainedAuthority(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(c.Out.Stdout, string(text)+others)
	return err
}
