package user

import (
	"cmp"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/credentials"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/textfile"
)

func (o *tokenOptions) fileFlag() cli.Flag {
	return &cli.StringFlag{Name: "file", Destination: &o.file,
		DefaultText: "NAME.lockd", Usage: "write the credentials to the new `FILE`, or with - to stdout"}
}

func (o *tokenOptions) credentialsPath(c *cmdutil.Call) string {
	return cmp.Or(o.file, c.Args[0]+".lockd")
}

// An issuer has the cluster make an API token.
type issuer func() (*api.Credentials, error)

// writeCredentials creates the file before it calls issue, so that no token is lost for want of a file.
func (o *tokenOptions) writeCredentials(ctx context.Context, c *cmdutil.Call, issue issuer) (*api.Credentials, error) {
	path := o.credentialsPath(c)
	if path == "-" {
		return printCredentials(ctx, c, issue, c.Out.Stdout)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, exit.With(exit.Refused, fmt.Errorf("%w. Nothing was changed: name a new file with --file", err))
	}
	if uid, err := strconv.Atoi(c.Env.Get("SUDO_UID")); err == nil && os.Geteuid() == 0 {
		_ = file.Chown(uid, -1) // otherwise it stays root's
	}
	issued, err := printCredentials(ctx, c, issue, file)
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		_ = os.Remove(path) // it has nothing of use
		return nil, err
	}
	c.Out.Say("wrote the credentials of %s. Keep them secret, and use them with LOCKD_CREDENTIALS=%s",
		c.Args[0], render.Pasteable(path))
	return issued, nil
}

func printCredentials(ctx context.Context, c *cmdutil.Call, issue issuer, to io.Writer) (*api.Credentials, error) {
	credentials, err := issue()
	if err != nil {
		return nil, err
	}
	if status, err := c.Cluster.Status(ctx); err == nil {
		for _, m := range status.Members {
			if !slices.Contains(credentials.Addresses, m.ClientURL) {
				c.Out.Say("%s does not answer, so the credentials will lack its address", m.ID)
			}
		}
	}
	if err := (client.Config{Addrs: credentials.Addresses, Credentials: "these"}).Validate(); err != nil {
		c.Out.Say("%v. Clients will need LOCKD_ADDR as well as these credentials, "+
			"unless the nodes get an --advertise with https", err)
	}
	credentials.CA = authorityOfNewUser(ctx, c, credentials.CA)
	content := *credentials
	content.FormerExpiresAt = time.Time{}
	text, err := api.Marshal(content)
	if err == nil {
		_, err = to.Write(append(text, '\n'))
	}
	if err != nil {
		return nil, fmt.Errorf("%w. The token is lost: make another with \"lockctl user rotate %s\"", err, content.User)
	}
	warnOfUntrustedNodes(ctx, c, credentials)
	if !content.ExpiresAt.IsZero() {
		c.Out.Say("the new token expires at %s", render.Time(content.ExpiresAt))
	}
	return credentials, nil
}

// authorityOfNewUser returns the certificates for new credentials, to which the node has given the CA issued.
func authorityOfNewUser(ctx context.Context, c *cmdutil.Call, issued string) string {
	if issued != "" {
		both := credentials.WithOriginalCAs(certificatesIn(c.Link.Flags.CACert), issued)
		if strings.Contains(both, issued) { // the nodes are changing to or from a tls-cert
			return both
		}
		return issued
	}
	// The nodes have certificates of another authority, which this call may know.
	given := certificatesIn(cmp.Or(c.Link.Flags.CACert, c.Env.Get("LOCKD_CACERT")))
	if !credentials.HasConstrainedCA(given) {
		return given
	}
	own, _ := c.Cluster.ClientAuthority(ctx) // an error must not lose the token, and the copy works, too
	return credentials.WithOriginalCAs(given, string(own))
}

// certificatesIn returns the certificates in a PEM file, without any keys beside them.
func certificatesIn(file string) (certificates string) {
	text, _ := textfile.ReadFile(file) // the client has read it before, if there is one
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			certificates += string(pem.EncodeToMemory(block))
		}
	}
	return certificates
}
