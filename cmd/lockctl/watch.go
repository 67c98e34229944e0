package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) watchCommand() *cli.Command {
	return &cli.Command{
		Name: "watch", Usage: "show changes as they happen", ArgsUsage: "[PREFIX]",
		Description: `With PREFIX you see only changes of keys and references that begin with it. If a node
fails, lockctl continues at another one and misses nothing. If the cluster no longer has
the events that come next, lockctl says so and continues. Ctrl-C ends it with exit code 0.
With -o json each event is one line; its id can be given to --after.

  lockctl watch prod/
  lockctl watch --kind expired,broken -o json | jq -r .run_id
  lockctl watch jobs/backup --kind released --count 1 && echo "it has finished"`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "kind", Usage: "show only these `KINDS`, separated by commas: " + render.Joined(api.EventKinds, ", ")},
			&cli.StringFlag{Name: "after", Usage: "start after the event `ID`"},
			&cli.UintFlag{Name: "count", Usage: "end after `N` events"},
		},
		BashComplete: a.complete(completeBothKinds),
		Action:       a.withArguments(0, 1, a.watch),
	}
}

func (a *app) watch(c *cli.Context, args []string) (err error) {
	ctx, filter := c.Context, client.EventFilter{Prefix: strings.Join(args, ""), After: c.String("after")}
	if err := advice.CheckPrefix(filter.Prefix); err != nil && !c.Bool("literal") {
		return err
	}
	if filter.Kinds, err = eventKinds(c); err != nil {
		return err
	}
	cluster, err := a.connect(c, nil)
	if err != nil {
		return err
	}
	defer func() { _ = cluster.Close(context.WithoutCancel(ctx)) }() // it has no session that could fail to end
	if filter.After == "" {
		if filter.After, err = lastEvent(ctx, c, cluster); err != nil {
			return advice.Refusal(a.out, err)
		}
		health.NoteOldCredentials(ctx, a.out, cluster, a.config, nil)
		a.checkPrefix(ctx, &request{c, args, cluster})
		a.out.Say("watching")
	}
	err = a.showEvents(ctx, c, cluster, filter)
	if i, ok := errors.AsType[exit.Interrupted](context.Cause(ctx)); ok && i.Signal == syscall.SIGINT {
		return nil
	}
	return advice.Refusal(a.out, err)
}

func eventKinds(c *cli.Context) ([]api.EventKind, error) {
	var kinds []api.EventKind
	for word := range strings.SplitSeq(c.String("kind"), ",") {
		kind := api.EventKind(strings.TrimSpace(word))
		if slices.Contains(api.EventKinds, kind) {
			kinds = append(kinds, kind)
		} else if word != "" {
			return nil, exit.Usagef("%s: --kind %q: choose from %s", c.Command.HelpName, word, render.Joined(api.EventKinds, ", "))
		}
	}
	return kinds, nil
}

// lastEvent returns an id behind all events until now. With it, even the first
// connection can be resumed at another node. It also fails if no node answers, for
// which Events would wait forever.
func lastEvent(ctx context.Context, c *cli.Context, cluster *client.Client) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Duration("timeout"))
	defer cancel()
	got, err := cluster.KeyList(ctx, client.Page{Limit: 1})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d-%d", got.Index, uint32(math.MaxUint32)), nil
}

// showEvents returns after --count events, or with the error that ended the watch.
func (a *app) showEvents(ctx context.Context, c *cli.Context, cluster *client.Client, filter client.EventFilter) error {
	left := c.Uint("count")
	if c.IsSet("count") && left == 0 {
		return nil
	}
	for {
		gap := false
		for event, err := range cluster.Events(ctx, filter) {
			if errors.Is(err, client.ErrTooOld) {
				gap = true
				break
			}
			if err == nil {
				err = a.out.PrintEvent(event)
			}
			if left--; err != nil || left == 0 {
				return err
			}
			filter.After = event.ID
		}
		if !gap {
			return nil
		}
		var err error
		if filter.After, err = lastEvent(ctx, c, cluster); err != nil {
			return err
		}
		a.out.Say("events are missing here: no node has them any more. \"lockctl list\" shows the current state")
	}
}
