package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/internal/joblease"
)

func (a *app) sessionOpen() *cli.Command {
	return &cli.Command{
		Name: "open", Usage: "open a session that can own locks",
		Description: `The session ends, with all its locks, if it gets no keepalive for its TTL.

  lockctl session open --ttl 5m -o json | jq -r .id`,
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "ttl", Value: joblease.DefaultTTL,
				Usage: "end it `DURATION` after the last keepalive"},
			&cli.DurationFlag{Name: "lock-delay",
				Usage: "if it expires or a lock is broken, block its locks for `DURATION`"},
			&cli.StringFlag{Name: "client-name", Usage: "`NAME` of your program, for people who ask who holds its locks"},
			&cli.StringFlag{Name: "client-host", Usage: "`HOST` of your program, likewise"},
		},
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			ask := api.SessionOpen{TTL: api.Duration(r.Duration("ttl")), LockDelay: api.Duration(r.Duration("lock-delay"))}
			if name, host := r.String("client-name"), r.String("client-host"); name+host != "" {
				ask.Client = &api.Client{Name: name, Host: host}
			}
			return show(a, sessionOpenedTable)(r.cluster.SessionOpen(ctx, ask))
		}),
	}
}

func (a *app) sessionKeepalive() *cli.Command {
	return &cli.Command{
		Name: "keepalive", Usage: "renew sessions once; exit code 1 if one has ended or lost a lock", ArgsUsage: "ID...",
		Description:  `  lockctl session keepalive "$SESSION" || exit`,
		BashComplete: a.complete(completeSessions),
		Action: a.request(1, api.MaxKeepalives, func(ctx context.Context, r *request) error {
			got, err := r.cluster.SessionKeepalives(ctx, r.args)
			if err != nil {
				return err
			}
			return cmp.Or(a.out.Print(got, sessionsKeptTable(got)), lossOf(got))
		}),
	}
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

func (a *app) sessionClose() *cli.Command {
	return &cli.Command{
		Name: "close", Usage: "end a session and release all its locks", ArgsUsage: "ID",
		Description:  `  lockctl session close "$SESSION"`,
		BashComplete: a.complete(completeSessions),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			got, err := r.cluster.SessionClose(ctx, r.args[0])
			if err == nil && got.Released > 0 {
				a.sayNoOutcome("session " + r.args[0])
			}
			return show(a, releasedTable("SESSION", r.args[0]))(got, err)
		}),
	}
}

func (a *app) sessionList() *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list the sessions, oldest first", Description: `  lockctl session list`,
		Flags: pageFlags(),
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			page, err := pageOf(r)
			if err != nil {
				return err
			}
			got, err := r.cluster.SessionList(ctx, page, readOptions(r.Context)...)
			if err != nil {
				return err
			}
			a.sayMore(got.Next)
			return a.out.Print(got, sessionsTable(got))
		}),
	}
}
