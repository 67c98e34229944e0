package main

import (
	"context"
	"errors"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
)

func (a *app) lossesCommand() *cli.Command {
	return &cli.Command{
		Name: "losses", Usage: "list the holds that have recently expired or were broken", ArgsUsage: "[PREFIX]",
		Description: `The newest comes first. CLIENT and REASON are those of the holder; BY and WHY say who broke the
hold, and why. The cluster remembers the last 4096 expiries and the last 4096 breaks. Until
its upgrade from 0.1.0 is finished, it remembers only breaks.

  lockctl losses
  lockctl losses prod/
  lockctl losses --search build7`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "search",
				Usage: "show only those with `TEXT` in the name, run, user, program, host or a reason, in any case"},
			&cli.IntFlag{Name: "max", Value: api.DefaultListed, Usage: "show at most `N`"},
			&cli.StringFlag{Name: "after", Usage: "go on at `POSITION`, which lockctl prints if there are more"},
			staleFlag(),
		},
		BashComplete: a.complete(completeNames(reference)),
		Action:       a.request(0, 1, a.losses),
	}
}

func (a *app) losses(ctx context.Context, r *request) error {
	page, err := pageOf(r)
	if err != nil {
		return err
	}
	got, err := r.cluster.LossList(ctx, r.String("search"), page, readOptions(r.Context)...)
	if errors.Is(err, client.ErrNotFound) {
		return &exitError{exitFailed,
			errors.New("the nodes are too old to list losses: upgrade them, or use \"lockctl history --breaks\"")}
	}
	if err != nil {
		return err
	}
	a.sayMore(got.Next)
	return a.print(got, lossesTable(got))
}

func lossesTable(got *api.LossList) *table {
	t := &table{columns: []string{
		"ENDED", "END", "KIND", "NAME", "CLIENT", "REASON", "BY", "WHY", "RUN", "TOKEN", "HELD", "USER",
	}}
	for _, l := range got.Losses {
		k, holder, breaker, why := reference, "", "", ""
		if l.Key != "" {
			k = key
		}
		if l.Client != nil {
			holder = clientText(*l.Client)
		}
		if l.By != nil {
			if breaker, why = l.By.Address, l.By.Reason; l.By.Client != nil {
				breaker = clientText(*l.By.Client)
			}
			breaker = byText(l.By.User, breaker)
		}
		t.add(l.EndedAt.Local().Format(time.DateTime), l.End, k, l.Key+l.Ref, holder, l.Reason, breaker, why,
			runText(l.RunID), l.Token, span(l.HeldMS), l.User)
	}
	return t
}
