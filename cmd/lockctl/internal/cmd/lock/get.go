package lock

import (
	"context"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type getOptions struct {
	kind  locks.Kind
	stale bool
}

// Get is "key get" and "lock get".
func Get(k locks.Kind) *cmdutil.Command {
	o := &getOptions{kind: k}
	c := &cmdutil.Command{
		Name: "get", Usage: "show who holds a key and who waits for it", ArgsUsage: "KEY",
		Description: `"lockctl why" shows more.

  lockctl key get deploy
  lockctl key get deploy -o plain | cut -f3`,
		Flags:    []cli.Flag{cmdutil.StaleFlag(&o.stale)},
		Complete: cmdutil.CompleteNames(k),
		Least:    1, Most: 1, TakesNames: true,
		Run: o.run,
	}
	if k == locks.Reference {
		c.Usage, c.ArgsUsage = "show who holds a reference, who waits, and which tree locks cover it", "REF"
		c.Description = `"lockctl why" shows more.

  lockctl lock get prod/db
  lockctl lock get prod/db -o plain | cut -f3`
	}
	return c
}

func (o *getOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.stale)
	defer reader.HintKinds(ctx, o.kind, false)()
	got, err := o.kind.Get(ctx, c.Cluster, c.Args[0], reader.Options...)
	if err != nil {
		return err
	}
	if got.Free() && c.Out.Format == render.FormatTable { // scripts poll new names, and need no further reads
		reader.CheckName(ctx, o.kind)
	}
	return c.Out.Print(got.Answer, render.NameTable(got))
}
