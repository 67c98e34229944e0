package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) promoteCommand() *cli.Command {
	return &cli.Command{
		Name: "promote", Usage: "put a waiter ahead of the others in the queue", ArgsUsage: "NAME",
		Description: `The request goes ahead of all ordinary ones, behind those that went first before it. No hold
ends. "lockctl why" shows the numbers, and afterwards your reason. You need break permission
for all names that the request waits for.

  lockctl promote prod/db --request 56 --reason "this fixes the outage"`,
		Flags: []cli.Flag{
			keyFlag(),
			&cli.Uint64Flag{Name: "request", Usage: "promote the waiting request with number `N` (required)"},
			&cli.StringFlag{Name: "reason", Usage: "`TEXT` for the other waiters (required)"},
		},
		BashComplete: a.complete(completeKind),
		Action:       a.request(1, 1, a.promote),
	}
}

func (a *app) promote(ctx context.Context, r *request) error {
	ask := api.Promote{Request: r.Uint64("request"), Reason: reasonOf(r.Context), Client: thisClient()}
	if ask.Reason == "" {
		return exit.Usagef("%s: add --reason TEXT, for the other waiters", r.Command.HelpName)
	}
	n, err := kindOf(r.Context).Get(ctx, r.cluster, r.args[0], client.Most(render.MaxShown))
	if err != nil {
		return err
	}
	choices := ""
	for _, w := range n.Waiters {
		choices += render.Suggestion("run "+w.RunID, advice.PromoteCommand(n, w, ask.Reason))
	}
	if ask.Request == 0 {
		return exit.Usagef("%s: add --request N%s", r.Command.HelpName, choices)
	}
	ask.Name = n.Kind.Name(n.Name)
	got, err := r.cluster.Promote(ctx, ask)
	switch {
	case errors.Is(err, client.ErrNotHeld):
		return exit.With(exit.Refused, fmt.Errorf("no request %d waits for %s%s", ask.Request, render.Name(n.Name), choices))
	case err != nil:
		return err
	}
	t := &render.Table{Columns: []string{"RESULT", "NAME", "RUN", "QUEUE"}}
	t.Add(got.Result, n.Name, got.RunID, got.Position)
	return a.out.Print(got, t)
}
