package user

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/credentials"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

type addOptions struct {
	tokenOptions
	rules   ruleList
	literal bool
}

// Add is "lockctl user add".
func Add() *cmdutil.Command {
	o := new(addOptions)
	return &cmdutil.Command{
		Name: "add", Usage: "add a user and write the credentials file", ArgsUsage: "NAME",
		Description: `A rule is admin, or one of read, lock and break with a pattern: prod (it and names below it),
prod/* (names below it), key:deploy, key:deploy* or * (everything). The file contains everything a
client needs: put its name or its content into LOCKD_CREDENTIALS. A repeat with the same
rules and the same file changes nothing, and succeeds.

  sudo lockctl user add ci --allow 'lock prod' --file ci.lockd
  sudo lockctl user add ann --allow 'read *' --allow 'break staging' --for 90d`,
		Flags: slices.Concat([]cli.Flag{allowFlag(&o.rules), o.fileFlag()}, o.expiryFlags("never"),
			[]cli.Flag{cmdutil.LiteralFlag(&o.literal)}),
		Least: 1, Most: 1, KeepsCA: true,
		Run: o.run,
	}
}

func (o *addOptions) run(ctx context.Context, c *cmdutil.Call) error {
	expiry, err := o.readExpiry(c)
	if err = cmp.Or(err, o.rules.check(o.literal)); err != nil {
		return err
	}
	ask := api.UserAdd{Name: c.Args[0], Allow: o.rules, Expiry: expiry}
	if isAdded, err := o.isAdded(ctx, c, ask); isAdded || err != nil {
		return err
	}
	add := func() (*api.Credentials, error) { return c.Cluster.UserAddWith(ctx, ask) }
	_, err = o.writeCredentials(ctx, c, add)
	return advice.MayHaveLeader(err, "") // a new cluster also waits for its members
}

// isAdded reports whether an earlier "user add" has done the same. It returns an error if only the rules or the
// expiry differ.
func (o *addOptions) isAdded(ctx context.Context, c *cmdutil.Call, ask api.UserAdd) (bool, error) {
	name, path := ask.Name, o.credentialsPath(c)
	if content, err := credentials.ReadFile(path); err != nil || content.User != name {
		return false, nil
	}
	switch got, err := c.Link.AccessWith(ctx, c.Cluster, path); {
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
	if err := checkSameExpiry(ctx, c, ask); err != nil {
		return false, err
	}
	c.Out.Say("the user %s already exists, with these rules and the credentials in %s. "+
		"Nothing was changed", name, path)
	return true, nil
}

// checkSameExpiry returns an error if a repeated "user add" asks for an expiry that the user's token does not have.
func checkSameExpiry(ctx context.Context, c *cmdutil.Call, ask api.UserAdd) error {
	if ask.Expiry == (api.Expiry{}) {
		return nil
	}
	user, err := c.Cluster.UserGet(ctx, ask.Name)
	if err != nil {
		return err
	}
	want, got := ask.Until, user.Token.ExpiresAt
	if want.IsZero() {
		want = user.Token.CreatedAt.Add(time.Duration(ask.For))
	}
	has := "never expires"
	if !got.IsZero() {
		if got.Sub(want).Abs() < time.Minute { // --for counts from a moment before the token was made
			return nil
		}
		has = "expires at " + render.Time(got)
	}
	return exit.With(exit.Refused, fmt.Errorf("the user %s already exists, with a token that %s. Nothing was changed: "+
		"`lockctl user rotate %[1]s` makes a token with another expiry", ask.Name, has))
}
