package lock

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/joblease"
)

type sessionOpenOptions struct {
	ttl        time.Duration
	lockDelay  time.Duration
	clientName string
	clientHost string
}

// SessionOpen is "lockctl session open".
func SessionOpen() *cmdutil.Command {
	o := new(sessionOpenOptions)
	return &cmdutil.Command{
		Name: "open", Usage: "open a session that can own locks",
		Description: `The session ends, with all its locks, if it gets no keepalive for its TTL.

  lockctl session open --ttl 5m -o json | jq -r .id`,
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "ttl", Destination: &o.ttl, Value: joblease.DefaultTTL,
				Usage: "end it `DURATION` after the last keepalive"},
			&cli.DurationFlag{Name: "lock-delay", Destination: &o.lockDelay,
				Usage: "if it expires or a lock is broken, block its locks for `DURATION`"},
			&cli.StringFlag{Name: "client-name", Destination: &o.clientName,
				Usage: "`NAME` of your program, for people who ask who holds its locks"},
			&cli.StringFlag{Name: "client-host", Destination: &o.clientHost, Usage: "`HOST` of your program, likewise"},
		},
		Run: o.run,
	}
}

func (o *sessionOpenOptions) run(ctx context.Context, c *cmdutil.Call) error {
	ask := api.SessionOpen{TTL: api.Duration(o.ttl), LockDelay: api.Duration(o.lockDelay)}
	if name, host := o.clientName, o.clientHost; name+host != "" {
		ask.Client = &api.Client{Name: name, Host: host}
	}
	return cmdutil.Show(c, sessionOpenedTable)(c.Cluster.SessionOpen(ctx, ask))
}

// SessionKeepalive is "lockctl session keepalive".
func SessionKeepalive() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "keepalive", Usage: "renew sessions once; exit code 1 if one has ended or lost a lock",
		ArgsUsage:   "ID...",
		Description: `  lockctl session keepalive "$SESSION" || exit`,
		Complete:    cmdutil.CompleteSessions,
		Least:       1, Most: api.MaxKeepalives,
		Run: sessionKeepalive,
	}
}

func sessionKeepalive(ctx context.Context, c *cmdutil.Call) error {
	got, err := c.Cluster.SessionKeepalives(ctx, c.Args)
	if err != nil {
		return err
	}
	return cmp.Or(c.Out.Print(got, sessionsKeptTable(got)), lossOf(got))
}

// lossOf returns an error if one of the renewed sessions has ended or has lost a lock.
func lossOf(got *api.KeptAlive) error {
	if gone := len(got.Gone); gone > 0 {
		return exit.With(exit.Refused,
			fmt.Errorf("%d of %d sessions have ended, with all their locks", gone, gone+len(got.Alive)))
	}
	for _, session := range got.Alive {
		if session.Lost > 0 {
			return exit.With(exit.Refused, advice.LostLock(session.ID))
		}
	}
	return nil
}

// SessionClose is "lockctl session close".
func SessionClose() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "close", Usage: "end a session and release all its locks", ArgsUsage: "ID",
		Description: `  lockctl session close "$SESSION"`,
		Complete:    cmdutil.CompleteSessions,
		Least:       1, Most: 1,
		Run: sessionClose,
	}
}

func sessionClose(ctx context.Context, c *cmdutil.Call) error {
	got, err := c.Cluster.SessionClose(ctx, c.Args[0])
	if err == nil && got.Released > 0 {
		sayNoOutcome(c, "session "+c.Args[0])
	}
	return cmdutil.Show(c, releasedTable("SESSION", c.Args[0]))(got, err)
}

type sessionListOptions struct {
	cmdutil.Paging
}

// SessionList is "lockctl session list".
func SessionList() *cmdutil.Command {
	o := new(sessionListOptions)
	return &cmdutil.Command{
		Name: "list", Usage: "list the sessions, oldest first", Description: `  lockctl session list`,
		Flags: o.Flags(),
		Run:   o.run,
	}
}

func (o *sessionListOptions) run(ctx context.Context, c *cmdutil.Call) error {
	page, err := o.Page(c)
	if err != nil {
		return err
	}
	got, err := c.Cluster.SessionList(ctx, page, c.Reader(o.Stale).Options...)
	if err != nil {
		return err
	}
	c.SayMore(got.Next)
	return c.Out.Print(got, render.SessionsTable(got))
}
