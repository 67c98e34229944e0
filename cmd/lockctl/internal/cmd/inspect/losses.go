package inspect

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type lossesOptions struct {
	cmdutil.Paging
	search string
}

// Losses is "lockctl losses".
func Losses() *cmdutil.Command {
	o := new(lossesOptions)
	return &cmdutil.Command{
		Name: "losses", Usage: "list the holds that have recently expired or were broken", ArgsUsage: "[PREFIX]",
		Description: `The newest comes first. CLIENT and REASON are those of the holder; BY and WHY say who broke the
hold, and why. The cluster remembers the last 4096 expiries and the last 4096 breaks.

  lockctl losses
  lockctl losses prod/
  lockctl losses --search build7`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "search", Destination: &o.search,
				Usage: "show only those with `TEXT` in the name, run, user, program, host or a reason, in any case"},
			&cli.IntFlag{Name: "max", Destination: &o.Max, Value: api.DefaultListed, Usage: "show at most `N`"},
			&cli.StringFlag{Name: "after", Destination: &o.After,
				Usage: "continue from `POSITION`, which lockctl prints if there are more"},
			cmdutil.StaleFlag(&o.Stale),
		},
		Complete: cmdutil.CompleteNames(locks.Reference),
		Most:     1, TakesNames: true,
		Run: o.run,
	}
}

func (o *lossesOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.Stale)
	page, err := o.Page(c)
	if err != nil {
		return err
	}
	if err := advice.CheckPrefix(page.Prefix); err != nil && !c.Literal {
		return err
	}
	got, err := c.Cluster.LossList(ctx, o.search, page, reader.Options...)
	if err != nil {
		return err
	}
	if len(got.Losses) == 0 {
		reader.CheckPrefix(ctx)
	}
	c.SayMore(got.Next)
	return c.Out.Print(got, lossesTable(got))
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
		t.RewordIfUnblocked(l.Unblocked)
	}
	return t
}
