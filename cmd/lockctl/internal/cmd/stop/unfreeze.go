package stop

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type unfreezeOptions struct {
	id  cmdutil.Optional[string]
	all bool
}

// Unfreeze is "lockctl unfreeze".
func Unfreeze() *cmdutil.Command {
	o := new(unfreezeOptions)
	return &cmdutil.Command{
		Name: "unfreeze", Usage: "remove a freeze, even another user's", ArgsUsage: "REF",
		Description: `If REF has several freezes, lockctl lists them, and requires --id or --all. It then says
what still blocks the name. If it has removed nothing, and REF or a name below it stays frozen,
the exit code is 1. You need break permission.

  lockctl unfreeze prod
  lockctl unfreeze prod --id weekend`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "id", Action: o.id.Set, DefaultText: "the only one", Usage: "remove the freeze `ID`"},
			&cli.BoolFlag{Name: "all", Destination: &o.all,
				Usage: "remove all freezes on REF, but none above or below it"},
		},
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: 1, TakesNames: true,
		Run: o.run,
	}
}

func (o *unfreezeOptions) run(ctx context.Context, c *cmdutil.Call) error {
	if o.id.IsSet && o.all {
		return exit.Usagef("%s: choose --id or --all, not both", c.Name)
	}
	if err := checkFreezeID(o.id); err != nil {
		return fmt.Errorf("%s: %w", c.Name, err)
	}
	ref := locks.Clean(c.Args[0])
	got, err := removeFreezes(ctx, c.Cluster, api.FreezeRemove{Ref: c.Args[0], ID: o.id.Value, All: o.all})
	if err != nil {
		return advice.NotUnfrozen(err)
	}
	if len(got.Removed) > 0 || c.Out.Format == render.FormatJSON {
		if err := c.Out.Print(got, render.FreezeTable(got.Removed...)); err != nil {
			return err
		}
	}
	if len(got.Removed) == 0 {
		c.Out.Say("nothing was removed: %s has no %s", render.Name(ref), strings.TrimSpace("freeze "+o.id.Value))
	}
	blocks, isFrozen, err := advice.StillBlocked(ctx, c.Cluster, ref)
	if err != nil {
		c.Out.Say("lockctl could not read what still blocks %s: %v", render.Name(ref), err)
		return nil
	}
	isDoubted := false
	if len(got.Removed) == 0 && !isFrozen {
		isDoubted = c.Reader(false).CheckName(ctx, locks.Reference)
		defer advice.SayFreezes(ctx, c.Cluster, c.Out, "these other freezes are still in effect", "")
	}
	if !isDoubted {
		c.Out.Say("%s", blocks)
	}
	if len(got.Removed) == 0 && isFrozen {
		return exit.Silent(exit.Refused)
	}
	return nil
}

// removeFreezes sends ask. If a node fails, the client repeats a removal by id, which may then find nothing. So the
// answer also contains the freeze with that id if it stood just before.
func removeFreezes(ctx context.Context, cluster *client.Client, ask api.FreezeRemove) (*api.FreezesRemoved, error) {
	before, err := cluster.FreezeList(ctx, ask.Ref)
	if err != nil {
		return nil, err
	}
	got, err := cluster.Unfreeze(ctx, ask)
	if err == nil && len(got.Removed) == 0 {
		isOther := func(f api.Freeze) bool { return f.Ref != locks.Clean(ask.Ref) || f.ID != ask.ID }
		got.Removed = slices.DeleteFunc(before.Freezes, isOther)
	}
	return got, err
}
