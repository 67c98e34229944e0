package lock

import (
	"context"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
)

type downgradeOptions struct {
	releaseOptions
	shared bool
	node   bool
}

// LockDowngrade is "lockctl lock downgrade".
func LockDowngrade() *cmdutil.Command {
	o := new(downgradeOptions)
	return &cmdutil.Command{
		Name: "downgrade", Usage: "make a lock weaker without releasing it", ArgsUsage: "REF",
		Description: `  lockctl lock downgrade prod/db --run-id "$BUILD_ID" --shared`,
		Flags: []cli.Flag{
			o.runFlag(), o.tokenFlag(),
			&cli.BoolFlag{Name: "shared", Destination: &o.shared, Usage: "from exclusive to shared"},
			&cli.BoolFlag{Name: "node", Destination: &o.node, Usage: "from the whole tree to the reference alone"},
		},
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: 1, TakesNames: true,
		Run: o.run,
	}
}

func (o *downgradeOptions) run(ctx context.Context, c *cmdutil.Call) error {
	run, err := o.holdingRun(c)
	if err != nil {
		return err
	}
	ask := api.LockDowngrade{Ref: c.Args[0], RunID: run, Token: o.token}
	if o.shared {
		ask.Mode = api.Shared
	}
	if o.node {
		ask.Scope = api.Node
	}
	if ask.Mode == "" && ask.Scope == "" {
		return exit.Usagef("%s: add --shared, --node or both", c.Name)
	}
	got, err := c.Cluster.LockDowngrade(ctx, ask)
	if err != nil {
		return err
	}
	return printAcquired(c, got)
}
