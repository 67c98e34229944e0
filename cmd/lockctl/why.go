package main

import (
	"context"
	"io"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

func (a *app) whyCommand() *cli.Command {
	return &cli.Command{
		Name: "why", Usage: "explain why you do not get a lock: who holds it, who waits for whom, and what to do", ArgsUsage: "NAME",
		Description: `NAME is a reference, or with --key a concurrency key: the same text may be both. "why" looks
further than "get": at locks of a whole tree above a reference, at what the runs in the
way hold elsewhere and wait for themselves, and for runs that wait for each other. For a
run that waits for a pool, it shows who holds each reference of that pool.

  lockctl why prod/db
  lockctl why --key deploy
  lockctl why prod/db -o json | jq -r '.next[].command'`,
		Flags:        []cli.Flag{keyFlag(), staleFlag()},
		BashComplete: a.complete(completeKind),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			defer a.hintKinds(ctx, r, kindOf(r.Context))()
			e, err := why.Explain(ctx, r.cluster, kindOf(r.Context), r.args[0], readOptions(r.Context)...)
			if err != nil {
				return err
			}
			if e.HolderCount+e.WaiterCount == 0 {
				defer a.checkName(ctx, r, e.Kind)
			}
			if a.out.Format == render.FormatTable {
				_, err := io.WriteString(a.out.Stdout, e.Text(a.out.Screen))
				return err
			}
			if note := e.RestoreNote(); note != "" {
				a.out.Say("warning: %s", note)
			}
			return a.out.Print(e, render.NameTable(e.Entry))
		}),
	}
}
