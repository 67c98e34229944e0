package main

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) lossesCommand() *cli.Command {
	return &cli.Command{
		Name: "losses", Usage: "list the holds that have recently expired or were broken", ArgsUsage: "[PREFIX]",
		Description: `The newest comes first. CLIENT and REASON are those of the holder; BY and WHY say who broke the
hold, and why. The cluster remembers the last 4096 expiries and the last 4096 breaks.

  lockctl losses
  lockctl losses prod/
  lockctl losses --search build7`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "search",
				Usage: "show only those with `TEXT` in the name, run, user, program, host or a reason, in any case"},
			&cli.IntFlag{Name: "max", Value: api.DefaultListed, Usage: "show at most `N`"},
			&cli.StringFlag{Name: "after", Usage: "continue from `POSITION`, which lockctl prints if there are more"},
			staleFlag(),
		},
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(0, 1, a.losses),
	}
}

func (a *app) losses(ctx context.Context, r *request) error {
	page, err := pageOf(r)
	if err != nil {
		return err
	}
	if err := advice.CheckPrefix(page.Prefix); err != nil && !r.Bool("literal") {
		return err
	}
	got, err := r.cluster.LossList(ctx, r.String("search"), page, readOptions(r.Context)...)
	if err != nil {
		return err
	}
	if len(got.Losses) == 0 {
		a.checkPrefix(ctx, r)
	}
	a.sayMore(got.Next)
	return a.out.Print(got, lossesTable(got))
}

func lossesTable(got *api.LossList) *render.Table {
	t := &render.Table{Columns: []string{
		"ENDED", "END", "KIND", "NAME", "CLIENT", "REASON", "BY", "WHY", "RUN", "TOKEN", "HELD", "USER",
	}}
	for _, l := range got.Losses {
		k, name := locks.Split(l.Name)
		holder, breaker, why := render.OptionalClient(l.Client, ""), "", ""
		if l.By != nil {
			breaker, why = render.By(l.By.User, render.OptionalClient(l.By.Client, l.By.Address)), l.By.Reason
		}
		t.Add(l.EndedAt.Local().Format(time.DateTime), l.End, k, name, holder, l.Reason, breaker, why,
			render.Run(l.RunID), l.Token, render.Span(l.HeldMS), l.User)
	}
	return t
}
