package user

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
)

type setOptions struct {
	rules   ruleList
	none    bool
	literal bool
}

// Set is "lockctl user set".
func Set() *cmdutil.Command {
	o := new(setOptions)
	return &cmdutil.Command{
		Name: "set", Usage: "replace all rules of a user", ArgsUsage: "NAME",
		Description: `Waiting requests that the new rules forbid are cancelled. The user keeps existing locks, and
can release them.

  sudo lockctl user set ci --allow 'lock prod' --allow 'lock key:deploy'`,
		Flags: []cli.Flag{
			allowFlag(&o.rules),
			&cli.BoolFlag{Name: "none", Destination: &o.none, Usage: "take all rules away"},
			cmdutil.LiteralFlag(&o.literal),
		},
		Least: 1, Most: 1,
		Run: o.run,
	}
}

func (o *setOptions) run(ctx context.Context, c *cmdutil.Call) error {
	if o.none != (len(o.rules) == 0) {
		return exit.Usagef("%s: give --allow RULE for each rule that the user should have, or else --none",
			c.Name)
	}
	if err := o.rules.check(o.literal); err != nil {
		return err
	}
	old := readUser(ctx, c)
	got, err := c.Cluster.UserSet(ctx, c.Args[0], o.rules...)
	if err == nil && old != nil {
		advice.SayLostRules(c.Out, old, o.rules)
	}
	return c.PrintChange(got, err)
}

// readUser returns the user whom r is about to change, or nil. The change itself reports any failure.
func readUser(ctx context.Context, c *cmdutil.Call) *api.User {
	ctx, cancel := c.BeforeChange(ctx)
	defer cancel()
	if own, err := c.Cluster.Access(ctx); err != nil || !slices.Contains(own.Allow, "admin") {
		return nil // the node would log a forbidden read
	}
	user, err := c.Cluster.UserGet(ctx, c.Args[0])
	if err != nil {
		return nil
	}
	return user
}
