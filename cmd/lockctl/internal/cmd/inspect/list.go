package inspect

import (
	"context"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type listOptions struct {
	cmdutil.Paging
	holders bool
	waiters bool
}

// List is "lockctl list".
func List() *cmdutil.Command {
	o := new(listOptions)
	return &cmdutil.Command{
		Name: "list", Usage: "list all keys and references that are held or waited for", ArgsUsage: "[PREFIX]",
		Description: `One line for each name. With --holders there is one for each hold, with --waiters one for
each waiting request. Names without any are left out.

  lockctl list
  lockctl list prod/ --holders
  lockctl list --waiters -o plain | cut -f4 | sort | uniq -c`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "holders", Destination: &o.holders, Usage: "show one line for each hold"},
			&cli.BoolFlag{Name: "waiters", Destination: &o.waiters, Usage: "show one line for each waiting request"},
			&cli.IntFlag{Name: "max", Destination: &o.Max,
				Value: 1000, Usage: "show at most `N` keys and N references"},
			cmdutil.StaleFlag(&o.Stale),
		},
		Complete: cmdutil.CompleteBothKinds,
		Most:     1, TakesNames: true,
		Run: o.run,
	}
}

// Listing is the JSON form of "list".
type Listing struct {
	Keys  []*api.KeyState  `json:"keys"`
	Locks []*api.LockState `json:"locks"`
	// More says that --max left names out.
	More bool `json:"more"`
}

func (o *listOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.Stale)
	holders, waiters := o.holders, o.waiters
	page, err := o.Page(c)
	if err != nil {
		return err
	}
	l := &Listing{Keys: []*api.KeyState{}, Locks: []*api.LockState{}}
	var names []*locks.Entry
	for _, k := range []locks.Kind{locks.Key, locks.Reference} {
		got, next, _, err := k.List(ctx, c.Cluster, page, reader.Options...)
		if err != nil {
			return err
		}
		l.More = l.More || next != ""
		if holders || waiters {
			if err := reader.ReadRest(ctx, got); err != nil {
				return err
			}
		}
		for _, n := range got {
			if holders != waiters && !keepOnly(n, holders) {
				continue
			}
			names = append(names, n)
			switch answer := n.Answer.(type) {
			case *api.KeyState:
				l.Keys = append(l.Keys, answer)
			case *api.LockState:
				l.Locks = append(l.Locks, answer)
			}
		}
	}
	if c.Out.Format == render.FormatTable {
		advice.SayFreezes(ctx, c.Cluster, c.Out, "these freezes are in effect", locks.Clean(page.Prefix),
			reader.Options...)
	}
	if len(names) == 0 {
		reader.CheckPrefix(ctx)
	}
	if l.More {
		c.Out.Say("there are more than --max %d: choose a longer PREFIX or a larger --max", o.Max)
	}
	if holders || waiters {
		return c.Out.Print(l, render.WithKinds(render.HoldsTable(names...), names))
	}
	return c.Out.Print(l, render.NamesTable(names))
}

// keepOnly removes the waiting requests, or else the holds, and reports whether
// anything is left.
func keepOnly(n *locks.Entry, holders bool) bool {
	if holders {
		n.Waiters = []api.Wait{}
	} else {
		n.Holders = []api.Hold{}
	}
	return len(n.Holders)+len(n.Waiters) > 0
}
