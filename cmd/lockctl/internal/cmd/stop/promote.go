package stop

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type promoteOptions struct {
	request uint64
	kind    locks.Kind
	reason  string
}

// Promote is "lockctl promote".
func Promote() *cmdutil.Command {
	o := new(promoteOptions)
	return &cmdutil.Command{
		Name: "promote", Usage: "put a waiter ahead of the others in the queue", ArgsUsage: "NAME",
		Description: `The request goes ahead of all ordinary ones, behind those that went first before it. No hold
ends. "lockctl why" shows the numbers, and afterwards your reason. You need break permission
for all names that the request waits for.

  lockctl promote prod/db --request 56 --reason "this fixes the outage"`,
		Flags: []cli.Flag{
			cmdutil.KeyFlag(&o.kind),
			&cli.Uint64Flag{Name: "request", Destination: &o.request,
				Usage: "promote the waiting request with number `N` (required)"},
			cmdutil.ReasonFlag(&o.reason, "`TEXT` for the other waiters (required)"),
		},
		Complete: cmdutil.CompleteKind,
		Least:    1, Most: 1, TakesNames: true,
		Run: o.run,
	}
}

func (o *promoteOptions) run(ctx context.Context, c *cmdutil.Call) error {
	ask := api.Promote{Request: o.request, Reason: o.reason, Client: cmdutil.ThisClient()}
	if ask.Reason == "" {
		return exit.Usagef("%s: add --reason TEXT, for the other waiters", c.Name)
	}
	n, err := o.kind.Get(ctx, c.Cluster, c.Args[0], client.Most(render.MaxShown))
	if err != nil {
		return err
	}
	choices := ""
	for _, w := range n.Waiters {
		choices += render.Suggestion("run "+w.RunID, advice.PromoteCommand(n, w, ask.Reason))
	}
	if ask.Request == 0 {
		return exit.Usagef("%s: add --request N%s", c.Name, choices)
	}
	ask.Name = n.Kind.Name(n.Name)
	got, err := c.Cluster.Promote(ctx, ask)
	switch {
	case errors.Is(err, client.ErrNotHeld):
		return exit.With(exit.Refused,
			fmt.Errorf("no request %d waits for %s%s", ask.Request, render.Name(n.Name), choices))
	case err != nil:
		return err
	}
	t := &render.Table{Columns: []string{"RESULT", "NAME", "RUN", "QUEUE"}}
	t.Add(got.Result, n.Name, got.RunID, got.Position)
	return c.Out.Print(got, t)
}
