package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/credentials"
	"lockd/cmd/lockctl/internal/exit"
)

func (a *app) authorityCommand() *cli.Command {
	command := a.localCommand(&cli.Command{
		Name: "ca", Usage: "print the cluster's CA, for a browser, curl or a proxy",
		Description: `The output is a copy of the CA with name constraints. It vouches for the cluster's present DNS
names and for private IP addresses. If a member has a public IP address, it vouches for all
addresses of that IP version. Save it again when the cluster gets a new name.

Away from a node, lockctl asks the cluster of your credentials, and adds their other CAs,
such as that of a --tls-cert.

  sudo lockctl ca > lockd-ca.pem`,
	}, 0, 0, func(ctx context.Context, r *request) error { return a.printAuthority(ctx, r.cluster, "") })
	askLocalNode := command.Action
	command.Action = a.withArguments(0, 0, func(c *cli.Context, _ []string) error {
		named, err := a.namedCluster(c)
		if err != nil {
			return err
		}
		source := named.Credentials
		if _, err := a.findSocket(c); err == nil || source == "" || c.IsSet("socket") {
			return askLocalNode(c)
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
			_, err = fmt.Fprint(a.out.Stdout, content.CA)
			return err
		}
		return a.request(0, 0, func(ctx context.Context, r *request) error { // only a node can sign the copy
			return a.printAuthority(ctx, r.cluster, credentials.OtherCAs(content.CA))
		})(c)
	})
	return command
}

// printAuthority prints the constrained copy of the cluster's CA, and then others. It never prints the original in
// its place, because the user may import the output into a browser.
func (a *app) printAuthority(ctx context.Context, cluster *client.Client, others string) error {
	text, err := cluster.ConstrainedAuthority(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(a.out.Stdout, string(text)+others)
	return err
}
