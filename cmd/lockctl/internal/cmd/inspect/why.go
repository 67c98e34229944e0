package inspect

import (
	"context"
	"io"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

type whyOptions struct {
	kind  locks.Kind
	stale bool
}

// Why is "lockctl why".
func Why() *cmdutil.Command {
	o := new(whyOptions)
	return &cmdutil.Command{
		Name: "why", Usage: "explain why you do not get a lock: who holds it, who waits for whom, and what to do",
		ArgsUsage: "NAME",
		Description: `NAME is a reference, or with --key a concurrency key: the same text may be both. "why" looks
further than "get": at locks of a whole tree above a reference, at what the runs in the
way hold elsewhere and wait for themselves, and for runs that wait for each other. For a
run that waits for a pool, it shows who holds each reference of that pool.

  lockctl why prod/db
  lockctl why --key deploy
  lockctl why prod/db -o json | jq -r '.next[].command'`,
		Flags:    []cli.Flag{cmdutil.KeyFlag(&o.kind), cmdutil.StaleFlag(&o.stale)},
		Complete: cmdutil.CompleteKind,
		Least:    1, Most: 1, TakesNames: true,
		Run: o.run,
	}
}

func (o *whyOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.stale)
	defer reader.HintKinds(ctx, o.kind, false)()
	e, err := why.Explain(ctx, c.Cluster, o.kind, c.Args[0], reader.Options...)
	if err != nil {
		return err
	}
	if e.HolderCount+e.WaiterCount == 0 {
		defer reader.CheckName(ctx, e.Kind)
	}
	if c.Out.Format == render.FormatTable {
		_, err := io.WriteString(c.Out.Stdout, e.Text(c.Out.Screen))
		return err
	}
	if note := e.RestoreNote(); note != "" {
		c.Out.Say("warning: %s", note)
	}
	return c.Out.Print(e, render.NameTable(e.Entry))
}
