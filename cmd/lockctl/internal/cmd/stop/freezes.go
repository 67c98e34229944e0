package stop

import (
	"context"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type freezesOptions struct {
	stale bool
}

// Freezes is "lockctl freezes".
func Freezes() *cmdutil.Command {
	o := new(freezesOptions)
	return &cmdutil.Command{
		Name: "freezes", Usage: "list the freezes", ArgsUsage: "[REF]",
		Description: `With REF it lists those on it, above it and below it.

  lockctl freezes
  lockctl freezes prod/shop -o plain | cut -f1,2`,
		Flags:    []cli.Flag{cmdutil.StaleFlag(&o.stale)},
		Complete: cmdutil.CompleteNames(locks.Reference),
		Most:     1, TakesNames: true,
		Run: o.run,
	}
}

func (o *freezesOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.stale)
	list, err := c.Cluster.FreezeList(ctx, strings.Join(c.Args, ""), reader.Options...)
	if err != nil {
		return err
	}
	if len(list.Freezes) == 0 {
		reader.CheckName(ctx, locks.Reference)
	}
	return c.Out.Print(list, render.FreezeTable(list.Freezes...))
}
