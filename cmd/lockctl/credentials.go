package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/credentials"
	"lockd/cmd/lockctl/internal/exit"
)

// trustTimeout is how long a command that has written credentials waits for the nodes' certificates.
const trustTimeout = 2 * time.Second

func (a *app) userRefresh() *cli.Command {
	return &cli.Command{
		Name: "refresh", Usage: "write the current addresses and CA into a credentials file", ArgsUsage: "FILE",
		Description: `The token stays, and nothing changes in the cluster, so you can repeat this. Away from a node,
FILE itself gives access, and a new CA comes from --cacert: the output of "sudo lockctl ca".
The CA of a tls-cert always comes from --cacert. lockctl warns if FILE does not trust a node.

  sudo lockctl user refresh ci.lockd
  lockctl user refresh ci.lockd --cacert lockd-ca.pem`,
		Action: a.withArguments(1, 1, func(c *cli.Context, args []string) error {
			content, err := credentials.ReadFile(args[0])
			if err != nil {
				return exit.With(exit.Refused, err)
			}
			cluster, err := a.connect(c, func(config *client.Config) {
				_, noSocket := a.findSocket(c)
				isRemote := len(config.Addrs) > 0 && !strings.HasPrefix(config.Addrs[0], "unix:")
				config.Credentials, config.TokenFile = "", ""
				if noSocket != nil || isRemote {
					config.Credentials = args[0]
				}
			})
			if err != nil {
				return err
			}
			ctx, cancel := withTimeout(c.Context, c, 0)
			defer cancel()
			defer func() { _ = cluster.Close(ctx) }() // it has no session that could fail to end
			return advice.Refusal(a.out, a.refresh(ctx, cluster, args[0], content))
		}),
	}
}

// refresh rewrites the file at path, which has that content.
func (a *app) refresh(ctx context.Context, cluster *client.Client, path string, content *api.Credentials) error {
	if _, err := a.accessWith(ctx, cluster, path); err != nil { // the file may be of another cluster
		return err
	}
	status, err := cluster.Status(ctx)
	if err != nil {
		return err
	}
	authority, err := a.authorityFor(ctx, cluster, content)
	if err != nil {
		return err
	}
	if err := credentials.Update(content, status, authority); err != nil {
		return exit.With(exit.Refused, err)
	}
	if err := credentials.Replace(path, content); err != nil {
		return err
	}
	a.out.Say("refreshed the credentials of %s in %s. The token is the same, and the addresses are %s",
		content.User, path, strings.Join(content.Addresses, ","))
	a.warnOfUntrustedNodes(ctx, content)
	return nil
}

// authorityFor returns the certificates that a refresh writes into content, or "" if its CA stays.
func (a *app) authorityFor(ctx context.Context, cluster *client.Client, content *api.Credentials) (string, error) {
	given := credentials.WithOriginalCAs(certificatesIn(a.config.CACert), content.CA)
	if isSocket := a.config.Credentials == ""; isSocket && given == "" && credentials.HasClusterCA(content) {
		own, err := cluster.ClientAuthority(ctx)
		return string(own), err
	}
	if !credentials.HasConstrainedCA(given) {
		return given, nil
	}
	own, err := cluster.ClientAuthority(ctx)
	return credentials.WithOriginalCAs(given, string(own)), err
}

// authorityOfNewUser returns the certificates for new credentials, to which the node has given the CA issued.
func (a *app) authorityOfNewUser(ctx context.Context, r *request, issued string) string {
	if issued != "" {
		both := credentials.WithOriginalCAs(certificatesIn(r.String("cacert")), issued)
		if strings.Contains(both, issued) { // the nodes are changing to or from a tls-cert
			return both
		}
		return issued
	}
	// The nodes have certificates of another authority, which this call may know.
	given := certificatesIn(cmp.Or(r.String("cacert"), a.env.Get("LOCKD_CACERT")))
	if !credentials.HasConstrainedCA(given) {
		return given
	}
	own, _ := r.cluster.ClientAuthority(ctx) // an error must not lose the token, and the copy works, too
	return credentials.WithOriginalCAs(given, string(own))
}

// warnOfUntrustedNodes does not fail the command, because clients may use LOCKD_CACERT or a load balancer.
func (a *app) warnOfUntrustedNodes(ctx context.Context, content *api.Credentials) {
	ctx, cancel := context.WithTimeout(ctx, trustTimeout)
	defer cancel()
	err := credentials.CheckTrust(ctx, content)
	if err == nil {
		return
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		a.out.Say("warning: these credentials do not trust the certificate of %s", line)
	}
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		a.out.Say("put the output of `sudo lockctl ca` and the CA of any tls-cert into both-cas.pem, " +
			"and run `lockctl user refresh FILE --cacert both-cas.pem`")
	}
}

// accessWith asks cluster whose token the credentials file at path contains.
func (a *app) accessWith(ctx context.Context, cluster *client.Client, path string) (*api.Access, error) {
	config := a.config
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

// isAdded reports whether an earlier "user add" has done the same. It returns an error if only the rules or the
// expiry differ.
func (a *app) isAdded(ctx context.Context, r *request, ask api.UserAdd) (bool, error) {
	name, path := ask.Name, credentialsPath(r)
	if content, err := credentials.ReadFile(path); err != nil || content.User != name {
		return false, nil
	}
	switch got, err := a.accessWith(ctx, r.cluster, path); {
	case exit.Code(ctx, err) == exit.Denied:
		return false, exit.With(exit.Refused, fmt.Errorf("%s exists, and its token does not work in this cluster. "+
			"Nothing was changed: name a new file with --file", path))
	case err != nil || got.User != name:
		return false, err
	case !advice.SameRules(got.Allow, ask.Allow):
		return false, exit.With(exit.Refused, fmt.Errorf("the user %s already exists, with different rules: %s. "+
			"Nothing was changed: `lockctl user set %[1]s` changes them",
			name, cmp.Or(strings.Join(got.Allow, "; "), "none")))
	}
	if err := checkSameExpiry(ctx, r, ask); err != nil {
		return false, err
	}
	a.out.Say("the user %s already exists, with these rules and the credentials in %s. "+
		"Nothing was changed", name, path)
	return true, nil
}

// checkRotation returns an error if a rotation would revoke a former token on which clients probably rely.
func (a *app) checkRotation(ctx context.Context, r *request) error {
	user, err := r.cluster.UserGet(ctx, r.args[0])
	if err != nil || !user.FormerToken {
		return err
	}
	status, err := r.cluster.Status(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(status.Members, func(m api.Member) bool { return strings.Contains(m.ClusterKeys, ",") }) {
		a.out.Say("warning: the token from before the last rotation of %s stops working", user.Name)
		return nil
	}
	return exit.With(exit.Refused, errors.New("this would lock out the clients that still have the token from before "+
		"the last rotation, and a rotation of the cluster key is under way. Nothing was changed. "+
		"For a new CA or new addresses, run `lockctl user refresh FILE`. "+
		"If all clients have the latest token, add --force"))
}
