package inspect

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
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/render"
)

type watchOptions struct {
	kinds string
	after string
	count cmdutil.Optional[uint]
}

// Watch is "lockctl watch".
func Watch() *cmdutil.Command {
	o := new(watchOptions)
	return &cmdutil.Command{
		Name: "watch", Usage: "show changes as they happen", ArgsUsage: "[PREFIX]",
		Description: `With PREFIX you see only changes of keys and references that begin with it. If a node
fails, lockctl continues at another one and misses nothing. If the cluster no longer has
the events that come next, lockctl says so and continues. Ctrl-C ends it with exit code 0.
With -o json each event is one line; its id can be given to --after.

  lockctl watch prod/
  lockctl watch --kind expired,broken -o json | jq -r .run_id
  lockctl watch jobs/backup --kind released --count 1 && echo "it has finished"`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "kind", Destination: &o.kinds,
				Usage: "show only these `KINDS`, separated by commas: " + render.Joined(api.EventKinds, ", ")},
			&cli.StringFlag{Name: "after", Destination: &o.after, Usage: "start after the event `ID`"},
			&cli.UintFlag{Name: "count", Action: o.count.Set, Usage: "end after `N` events"},
		},
		Complete: cmdutil.CompleteBothKinds,
		Most:     1, TakesNames: true, Reach: cmdutil.ByItself,
		Run: o.run,
	}
}

func (o *watchOptions) run(_ context.Context, c *cmdutil.Call) (err error) {
	filter := client.EventFilter{Prefix: strings.Join(c.Args, ""), After: o.after}
	if err := advice.CheckPrefix(filter.Prefix); err != nil && !c.Literal {
		return err
	}
	if filter.Kinds, err = o.eventKinds(c); err != nil {
		return err
	}
	return c.WithCluster(nil, func(ctx context.Context, c *cmdutil.Call) error { return o.follow(ctx, c, filter) })
}

// follow shows the events until a signal, --count or an error ends it.
func (o *watchOptions) follow(ctx context.Context, c *cmdutil.Call, filter client.EventFilter) (err error) {
	if filter.After == "" {
		if filter.After, err = lastEvent(ctx, c); err != nil {
			return advice.Refusal(c.Out, err)
		}
		health.NoteOldCredentials(ctx, c.Out, c.Cluster, c.Link.Config, nil)
		c.Reader(false).CheckPrefix(ctx)
		c.Out.Say("watching")
	}
	err = o.showEvents(ctx, c, filter)
	if i, ok := errors.AsType[exit.Interrupted](context.Cause(ctx)); ok && i.Signal == syscall.SIGINT {
		return nil
	}
	return advice.Refusal(c.Out, err)
}

func (o *watchOptions) eventKinds(c *cmdutil.Call) ([]api.EventKind, error) {
	var kinds []api.EventKind
	for word := range strings.SplitSeq(o.kinds, ",") {
		kind := api.EventKind(strings.TrimSpace(word))
		if slices.Contains(api.EventKinds, kind) {
			kinds = append(kinds, kind)
		} else if word != "" {
			return nil, exit.Usagef("%s: --kind %q: choose from %s", c.Name, word, render.Joined(api.EventKinds, ", "))
		}
	}
	return kinds, nil
}

// lastEvent returns an id behind all events until now. With it, even the first
// connection can be resumed at another node. It also fails if no node answers, for
// which Events would wait forever.
func lastEvent(ctx context.Context, c *cmdutil.Call) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Link.Timeout)
	defer cancel()
	got, err := c.Cluster.KeyList(ctx, client.Page{Limit: 1})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d-%d", got.Index, uint32(math.MaxUint32)), nil
}

// showEvents returns after --count events, or with the error that ended the watch.
func (o *watchOptions) showEvents(ctx context.Context, c *cmdutil.Call, filter client.EventFilter) error {
	left := o.count.Value
	if o.count.IsSet && left == 0 {
		return nil
	}
	for {
		gap := false
		for event, err := range c.Cluster.Events(ctx, filter) {
			if errors.Is(err, client.ErrTooOld) {
				gap = true
				break
			}
			if err == nil {
				err = c.Out.PrintEvent(event)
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
		if filter.After, err = lastEvent(ctx, c); err != nil {
			return err
		}
		c.Out.Say("events are missing here: no node has them any more. \"lockctl list\" shows the current state")
	}
}
