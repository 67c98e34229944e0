package lock

import (
	"context"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type listOptions struct {
	kind locks.Kind
	cmdutil.Paging
}

// List is "key list" and "lock list".
func List(k locks.Kind) *cmdutil.Command {
	o := &listOptions{kind: k}
	c := &cmdutil.Command{
		Name: "list", Usage: "list the keys that are held or waited for", ArgsUsage: "[PREFIX]",
		Description: `"lockctl list" shows keys and references together.

  lockctl key list build
  lockctl key list build -o plain | cut -f1 | sort -u`,
		Flags:    o.Flags(),
		Complete: cmdutil.CompleteNames(k),
		Most:     1, TakesNames: true,
		Run: o.run,
	}
	if k == locks.Reference {
		c.Usage = "list the references that are held or waited for"
		c.Description = `"lockctl list" shows keys and references together.

  lockctl lock list prod/
  lockctl lock list prod/ -o plain | cut -f1 | sort -u`
	}
	return c
}

func (o *listOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.Stale)
	page, err := o.Page(c)
	if err != nil {
		return err
	}
	names, next, answer, err := o.kind.List(ctx, c.Cluster, page, reader.Options...)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		reader.CheckPrefix(ctx)
	}
	c.SayMore(next)
	if err := reader.ReadRest(ctx, names); err != nil {
		return err
	}
	return c.Out.Print(answer, render.HoldsTable(names...))
}
