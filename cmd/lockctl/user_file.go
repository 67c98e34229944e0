package main

import (
	"cmp"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/textfile"
)

// An issuer has the cluster make an API token.
type issuer func() (*api.Credentials, error)

// writeCredentials creates the file before it calls issue, so that no token is lost for want of a file.
func (a *app) writeCredentials(ctx context.Context, r *request, issue issuer) (*api.Credentials, error) {
	path := credentialsPath(r)
	if path == "-" {
		return a.printCredentials(ctx, r, issue, a.out.Stdout)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, exit.With(exit.Refused, fmt.Errorf("%w. Nothing was changed: name a new file with --file", err))
	}
	if uid, err := strconv.Atoi(a.env.Get("SUDO_UID")); err == nil && os.Geteuid() == 0 {
		_ = file.Chown(uid, -1) // otherwise it stays root's
	}
	issued, err := a.printCredentials(ctx, r, issue, file)
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		_ = os.Remove(path) // it has nothing of use
		return nil, err
	}
	a.out.Say("wrote the credentials of %s. Keep them secret, and use them with LOCKD_CREDENTIALS=%s",
		r.args[0], render.Pasteable(path))
	return issued, nil
}

func (a *app) printCredentials(ctx context.Context, r *request, issue issuer, to io.Writer) (*api.Credentials, error) {
	credentials, err := issue()
	if err != nil {
		return nil, err
	}
	if status, err := r.cluster.Status(ctx); err == nil {
		for _, m := range status.Members {
			if !slices.Contains(credentials.Addresses, m.ClientURL) {
				a.out.Say("%s does not answer, so the credentials will lack its address", m.ID)
			}
		}
	}
	if err := (client.Config{Addrs: credentials.Addresses, Credentials: "these"}).Validate(); err != nil {
		a.out.Say("%v. Clients will need LOCKD_ADDR as well as these credentials, "+
			"unless the nodes get an --advertise with https", err)
	}
	credentials.CA = a.authorityOfNewUser(ctx, r, credentials.CA)
	content := *credentials
	content.FormerExpiresAt = time.Time{}
	text, err := api.Marshal(content)
	if err == nil {
		_, err = to.Write(append(text, '\n'))
	}
	if err != nil {
		return nil, fmt.Errorf("%w. The token is lost: make another with \"lockctl user rotate %s\"", err, content.User)
	}
	a.warnOfUntrustedNodes(ctx, credentials)
	if !content.ExpiresAt.IsZero() {
		a.out.Say("the new token expires at %s", render.Time(content.ExpiresAt))
	}
	return credentials, nil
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
