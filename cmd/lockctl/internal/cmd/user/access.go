package user

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// AccessShow is "lockctl access show".
func AccessShow() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "show", Usage: "show whether the cluster needs tokens, who you are and what you may do",
		Description: "  lockctl access show",
		Run:         accessShow,
	}
}

func accessShow(ctx context.Context, c *cmdutil.Call) error {
	return cmdutil.Show(c, accessTable)(c.Cluster.Access(ctx))
}

func accessTable(got *api.Access) *render.Table {
	t, state := &render.Table{Columns: []string{"CLUSTER", "USER", "ALLOW"}}, "open"
	if got.Closed {
		state = "closed"
	}
	t.Add(state, got.User, strings.Join(got.Allow, "; "))
	return t
}

type closeOptions struct {
	yes bool
}

// AccessClose is "lockctl access close".
func AccessClose() *cmdutil.Command {
	o := new(closeOptions)
	return &cmdutil.Command{
		Name: "close", Usage: "make an open cluster refuse requests without a token, permanently",
		Description: `It lists what clients without a token have, and the users who keep their access. Then it asks.

  sudo lockctl access close`,
		Flags: []cli.Flag{&cli.BoolFlag{Name: "yes", Destination: &o.yes, Usage: "do not ask"}},
		Run:   o.run,
	}
}

func (o *closeOptions) run(ctx context.Context, c *cmdutil.Call) error {
	if got, err := c.Cluster.Access(ctx); err != nil || got.Closed {
		return c.PrintChange(&api.Done{Detail: "the cluster already requires authentication"}, err)
	}
	if err := showWhatCloses(ctx, c); err != nil {
		return err
	}
	if !o.yes {
		if !c.Line.CanAsk() {
			return exit.Usagef("there is no terminal to ask for confirmation: add --yes")
		}
		err := c.Line.Confirm(c.Untimed, "yes", "close the cluster", "nothing was changed")
		if err != nil {
			return err
		}
	}
	ctx, cancel := c.WithTimeout(c.Untimed, 0) // the time to confirm does not count
	defer cancel()
	return c.PrintChange(c.Cluster.AccessClose(ctx))
}

// showWhatCloses lists what clients without a token have. It also lists the users, because any
// client of an open cluster could have added one.
func showWhatCloses(ctx context.Context, c *cmdutil.Call) error {
	var names []*locks.Entry
	sessions, err := c.Cluster.SessionList(ctx, client.Page{Limit: cmdutil.MaxLines})
	if err != nil {
		return err
	}
	more := sessions.Next
	for _, k := range []locks.Kind{locks.Key, locks.Reference} {
		got, next, _, err := k.List(ctx, c.Cluster, client.Page{Limit: cmdutil.MaxLines})
		if err != nil {
			return err
		}
		names, more = append(names, got...), more+next
	}
	users, err := c.Cluster.UserList(ctx)
	if err = cmp.Or(err, c.Reader(false).ReadRest(ctx, names)); err != nil {
		return err
	}
	for _, n := range names {
		n.Holders = slices.DeleteFunc(n.Holders, func(h api.Hold) bool { return h.User != "" || locks.HasEnded(h) })
		n.Waiters = slices.DeleteFunc(n.Waiters, func(w api.Wait) bool { return w.User != "" })
	}
	sessions.Sessions = slices.DeleteFunc(sessions.Sessions, func(s api.SessionState) bool { return s.User != "" })
	show := func(t *render.Table, what, fate string) {
		if len(t.Rows) == 0 {
			c.Out.Say("no %s", what)
			return
		}
		c.Out.Say("these %s%s:", what, fate)
		err = cmp.Or(err, c.Out.SayTable(t))
	}
	show(render.HoldsTable(names...), "holds or requests belong to nobody",
		". Requests will end. Holds will end with their sessions, or stay until you break them")
	show(render.SessionsTable(sessions), "sessions belong to nobody", " and will expire")
	show(usersTable(users.Users...), "users will have access, besides root on the Unix socket of a node", "")
	if more != "" {
		c.Out.Say("there may be more: lockctl has looked at the first %d of each", cmdutil.MaxLines)
	}
	return err
}
