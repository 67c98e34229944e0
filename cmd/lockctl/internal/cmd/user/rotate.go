package user

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

type rotateOptions struct {
	tokenOptions
	now   bool
	force bool
}

// Rotate is "lockctl user rotate".
func Rotate() *cmdutil.Command {
	o := new(rotateOptions)
	return &cmdutil.Command{
		Name: "rotate", Usage: "give a user a new token and write a new credentials file", ArgsUsage: "NAME",
		Description: `The former token works for a week, or until the next rotation. Running clients use the new one
as soon as their file has it. Locks and sessions stay. That next rotation needs --force while
the cluster key is being rotated.

  sudo lockctl user rotate ci --file new.lockd`,
		Flags: slices.Concat([]cli.Flag{
			o.fileFlag(),
			&cli.BoolFlag{Name: "now", Destination: &o.now,
				Usage: "revoke all earlier tokens at once, including the one in use"},
			&cli.BoolFlag{Name: "force", Destination: &o.force,
				Usage: "revoke the former token although clients may still use it"},
		}, o.expiryFlags("as long as the last token"), []cli.Flag{
			&cli.BoolFlag{Name: "forever", Destination: &o.forever,
				Usage: "never let the token expire, although the last one does"},
		}),
		Least: 1, Most: 1, KeepsCA: true,
		Run: o.run,
	}
}

func (o *rotateOptions) run(ctx context.Context, c *cmdutil.Call) error {
	expiry, err := o.readExpiry(c)
	if err != nil {
		return err
	}
	ask := api.UserRotate{Now: o.now, Expiry: expiry, Forever: o.forever}
	mayHaveRotated := false
	issued, err := o.writeCredentials(ctx, c, func() (*api.Credentials, error) {
		if !ask.Now && !o.force {
			if err := checkRotation(ctx, c); err != nil {
				return nil, err
			}
		}
		issued, err := c.Cluster.UserRotateWith(ctx, c.Args[0], ask)
		mayHaveRotated = err == nil || errors.Is(err, client.ErrOutcomeUnknown)
		return issued, err
	})
	switch {
	case ask.Now:
	case err == nil:
		sayFormerExpiry(c, issued.FormerExpiresAt)
	case mayHaveRotated:
		c.Out.Say("warning: the new token is lost. If this rotation was applied, the one in use works for a week at "+
			"most, and another rotation revokes it at once. Repeat it while no job of %s runs", c.Args[0])
	}
	return err
}

// checkRotation returns an error if a rotation would revoke a former token on which clients probably rely.
func checkRotation(ctx context.Context, c *cmdutil.Call) error {
	user, err := c.Cluster.UserGet(ctx, c.Args[0])
	if err != nil || !user.FormerToken {
		return err
	}
	status, err := c.Cluster.Status(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(status.Members, func(m api.Member) bool { return strings.Contains(m.ClusterKeys, ",") }) {
		c.Out.Say("warning: the token from before the last rotation of %s stops working", user.Name)
		return nil
	}
	return exit.With(exit.Refused, errors.New("this would lock out the clients that still have the token from before "+
		"the last rotation, and a rotation of the cluster key is under way. Nothing was changed. "+
		"For a new CA or new addresses, run `lockctl user refresh FILE`. "+
		"If all clients have the latest token, add --force"))
}

// sayFormerExpiry says how long the token before a rotation still works.
func sayFormerExpiry(c *cmdutil.Call, at time.Time) {
	const revoke = "If it was stolen, rotate again with --now"
	switch {
	case time.Until(at) > 6*24*time.Hour+23*time.Hour:
		c.Out.Say("the former token works for a week, until %s. %s", render.Time(at), revoke)
	case at.After(time.Now()):
		c.Out.Say("the former token works until it expires at %s. %s", render.Time(at), revoke)
	}
}
