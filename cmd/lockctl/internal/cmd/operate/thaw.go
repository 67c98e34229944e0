package operate

import (
	"context"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type thawOptions struct {
	now   bool
	force bool
}

// Thaw is "lockctl thaw".
func Thaw() *cmdutil.Command {
	o := new(thawOptions)
	return &cmdutil.Command{
		Name: "thaw", Usage: "let a restored cluster grant locks again",
		Description: `It shows what is held and what to check, and at a terminal asks you first. Then it ends
the sessions from before. Grants begin when the longest of their TTLs has expired, and no sooner than
the default TTL of "lockctl run". Freezes stay: "lockctl unfreeze" removes those.

  sudo lockctl thaw`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "now", Destination: &o.now,
				Usage: "grant at once, because you know that no client still relies on a lease"},
			&cli.BoolFlag{Name: "force", Destination: &o.force,
				Usage: "thaw even if another cluster has contacted this one, or runs on a former member"},
		},
		Most: 1,
		Run:  o.run,
	}
}

func (o *thawOptions) run(ctx context.Context, c *cmdutil.Call) error {
	if len(c.Args) > 0 {
		return exit.Usagef("%s is for a whole cluster after a restore. To end a freeze: %s",
			c.Name, render.Command("unfreeze", c.Args[0]))
	}
	needsThaw, err := showBeforeThaw(ctx, c)
	if err != nil || !needsThaw {
		return c.PrintChange(&api.Done{Detail: "the cluster needs no thaw"}, err)
	}
	c.Out.Say("%s", advice.BeforeThaw)
	if c.Line.CanAsk() {
		if err := c.Line.Confirm(c.Untimed, "yes", "thaw the cluster", "it is not thawed"); err != nil {
			return err
		}
	}
	ctx, cancel := c.WithTimeout(c.Untimed, 0) // the time to confirm does not count
	defer cancel()
	err = c.PrintChange(c.Cluster.Thaw(ctx, api.Thaw{Now: o.now, Force: o.force}))
	if err == nil && !o.now {
		c.Out.Say("%s", render.ThawNow)
	}
	return err
}

// showBeforeThaw prints the freezes, and the holds of a cluster that needs a thaw.
func showBeforeThaw(ctx context.Context, c *cmdutil.Call) (needsThaw bool, err error) {
	s, err := c.Cluster.Status(ctx)
	if err != nil {
		return false, err
	}
	if health.ThawObstacle(s) != nil && !c.UsesSocket() {
		c.Out.Say(`to see what is held, run "sudo lockctl list" on %s`, s.Node)
		return true, nil
	}
	var held []*locks.Entry
	for _, k := range []locks.Kind{locks.Reference, locks.Key} {
		names, next, _, err := k.List(ctx, c.Cluster, client.Page{Limit: api.DefaultListed})
		if err != nil {
			return false, err
		}
		if held = append(held, names...); next != "" {
			c.Out.Say(`these are the first %ss; "lockctl list" shows all`, k)
		}
	}
	heading := `"thaw" is for a restored cluster, and removes no freeze. "unfreeze" does`
	if s.Frozen {
		heading = "these freezes stay in effect after the thaw, unless you remove them"
	}
	advice.SayFreezes(ctx, c.Cluster, c.Out, heading, "")
	// The lists have waited for a leader, so only this status is sure to be current.
	if s, err = c.Cluster.Status(ctx); err != nil || !s.Frozen {
		return false, err
	}
	return true, c.Out.SayTable(render.HoldsTable(held...))
}
