package main

import (
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
)

// kind says what a name is. The same text may be a key and a reference.
type kind string

const (
	key       kind = "key"
	reference kind = "reference"
)

// nameState is the common form of api.KeyState and api.LockState.
type nameState struct {
	kind kind
	name string
	// HoldersAndWaiters is a part of answer.
	*api.HoldersAndWaiters
	coveredBy []api.NamedHold
	// limit is the lowest of the holders' limits. It is at most 1 if they have none.
	limit uint32
	// answer is the API's own form.
	answer any
}

// coveringHolds returns the holds on the name and on the trees above it.
func (n *nameState) coveringHolds() []api.Hold {
	holds := slices.Clone(n.Holders)
	for _, h := range n.coveredBy {
		holds = append(holds, h.Hold)
	}
	return holds
}

func keyState(k *api.KeyState) *nameState {
	return &nameState{kind: key, name: k.Key, HoldersAndWaiters: &k.HoldersAndWaiters, limit: k.Limit, answer: k}
}

func lockState(l *api.LockState) *nameState {
	return &nameState{
		kind: reference, name: l.Ref, HoldersAndWaiters: &l.HoldersAndWaiters, coveredBy: l.CoveredBy,
		limit: l.Limit, answer: l,
	}
}

// free reports whether a request for the name would be granted at once.
func (n *nameState) free() bool { return n.HolderCount+n.WaiterCount+len(n.coveredBy) == 0 }

func (k kind) get(ctx context.Context, cluster *client.Client, name string, opts ...client.ReadOption) (*nameState, error) {
	if k == key {
		got, err := cluster.KeyGet(ctx, name, opts...)
		if err != nil {
			return nil, err
		}
		return keyState(got), nil
	}
	got, err := cluster.LockGet(ctx, name, opts...)
	if err != nil {
		return nil, err
	}
	return lockState(got), nil
}

// list returns a part of the names, the name after which the next part begins ("" if there is
// none), and the API's own form.
func (k kind) list(ctx context.Context, cluster *client.Client, page client.Page, opts ...client.ReadOption) (names []*nameState, next string, answer any, err error) {
	if k == key {
		got, err := cluster.KeyList(ctx, page, opts...)
		if err != nil {
			return nil, "", nil, err
		}
		for i := range got.Keys {
			names = append(names, keyState(&got.Keys[i]))
		}
		return names, got.Next, got, nil
	}
	page.Prefix, page.After = referencePrefix(page.Prefix), referencePrefix(page.After)
	got, err := cluster.LockList(ctx, page, opts...)
	if err != nil {
		return nil, "", nil, err
	}
	for i := range got.Locks {
		names = append(names, lockState(&got.Locks[i]))
	}
	return names, got.Next, got, nil
}

func keyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "key", Usage: "NAME is a concurrency key, not a reference"}
}

func kindOf(c *cli.Context) kind {
	if c.Bool("key") {
		return key
	}
	return reference
}

// flag is what makes a NAME on a command line one of this kind.
func (k kind) flag() string {
	if k == key {
		return "--key "
	}
	return ""
}

func staleFlag() cli.Flag {
	return &cli.BoolFlag{Name: "stale", Usage: "ask one node only: works without a quorum, but the answer may be old"}
}

func readOptions(c *cli.Context) []client.ReadOption {
	if c.Bool("stale") {
		return []client.ReadOption{client.Stale(nil)}
	}
	return nil
}

// pageFlags choose the part of a list that is shown.
func pageFlags() []cli.Flag {
	return []cli.Flag{
		staleFlag(),
		&cli.StringFlag{Name: "after", Usage: "start after `NAME`"},
		&cli.IntFlag{Name: "max", Value: api.DefaultListed, Usage: "show at most `N`"},
	}
}

func pageOf(r *request) (client.Page, error) {
	page := client.Page{After: r.String("after"), Limit: r.Int("max")}
	if page.Limit < 1 {
		return page, usageError("%s: --max %d: choose at least 1", r.Command.HelpName, page.Limit)
	}
	if len(r.args) == 1 {
		page.Prefix = r.args[0]
	}
	return page, nil
}

func (a *app) sayMore(next string) {
	if next != "" {
		a.say("there are more: add --after %s", pasteable(next))
	}
}

// getCommand is "key get" and "lock get".
func (a *app) getCommand(k kind) *cli.Command {
	c := &cli.Command{
		Name: "get", Usage: "show who holds a key and who waits for it", ArgsUsage: "KEY",
		Description: `"lockctl why" shows more.

  lockctl key get deploy
  lockctl key get deploy -o plain | cut -f3`,
		Flags:        []cli.Flag{staleFlag()},
		BashComplete: a.complete(completeNames(k)),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			defer a.hintKinds(ctx, r, k)()
			got, err := k.get(ctx, r.cluster, r.args[0], readOptions(r.Context)...)
			if err != nil {
				return err
			}
			return a.print(got.answer, nameTable(got))
		}),
	}
	if k == reference {
		c.Usage, c.ArgsUsage = "show who holds a reference, who waits, and which tree locks cover it", "REF"
		c.Description = `"lockctl why" shows more.

  lockctl lock get prod/db
  lockctl lock get prod/db -o plain | cut -f3`
	}
	return c
}

// pageCommand is "key list" and "lock list".
func (a *app) pageCommand(k kind) *cli.Command {
	c := &cli.Command{
		Name: "list", Usage: "list the keys that are held or waited for", ArgsUsage: "[PREFIX]",
		Description: `"lockctl list" shows keys and references together.

  lockctl key list build
  lockctl key list build -o plain | cut -f1 | sort -u`,
		Flags:        pageFlags(),
		BashComplete: a.complete(completeNames(k)),
		Action: a.request(0, 1, func(ctx context.Context, r *request) error {
			page, err := pageOf(r)
			if err != nil {
				return err
			}
			names, next, answer, err := k.list(ctx, r.cluster, page, readOptions(r.Context)...)
			if err != nil {
				return err
			}
			a.sayMore(next)
			if err := a.readRest(ctx, r, names); err != nil {
				return err
			}
			return a.print(answer, holdsTable(names...))
		}),
	}
	if k == reference {
		c.Usage = "list the references that are held or waited for"
		c.Description = `"lockctl list" shows keys and references together.

  lockctl lock list prod/
  lockctl lock list prod/ -o plain | cut -f1 | sort -u`
	}
	return c
}

func (a *app) historyCommand() *cli.Command {
	return &cli.Command{
		Name: "history", Usage: "show how the last holds of a name ended, or who has broken locks", ArgsUsage: "NAME | --breaks [PREFIX]",
		Description: `The newest comes first: released, closed (with its session), expired, broken (by whom
and why) or replaced (by a new token of the same run). The cluster remembers the last
8 for each of the names that were used most recently, and the last 4096 breaks of all names.
"lockctl losses" lists the expiries and breaks of all names.

  lockctl history prod/db
  lockctl history --key deploy -o plain | cut -f1,2
  lockctl history --breaks prod/`,
		Flags: []cli.Flag{
			keyFlag(), staleFlag(),
			&cli.BoolFlag{Name: "breaks", Usage: "show the breaks of all keys and references that begin with PREFIX"},
		},
		BashComplete: a.complete(completeKind),
		Action: a.request(0, 1, func(ctx context.Context, r *request) error {
			if r.Bool("breaks") {
				got, err := r.cluster.Breaks(ctx, client.Page{Prefix: strings.Join(r.args, ""), Limit: maxLines}, readOptions(r.Context)...)
				if err != nil {
					return err
				}
				return a.print(got, breaksTable(got))
			}
			if _, err := a.arguments(r.Context, 1, 1); err != nil {
				return err
			}
			defer a.hintKinds(ctx, r, kindOf(r.Context))()
			name := api.Name{Ref: r.args[0]}
			if kindOf(r.Context) == key {
				name = api.Name{Key: r.args[0]}
			}
			got, err := r.cluster.History(ctx, name, readOptions(r.Context)...)
			if err != nil {
				return err
			}
			if len(got.Endings) == 0 {
				a.say("the cluster remembers no hold of %s", readableName(r.args[0]))
			}
			return a.print(got, historyTable(got))
		}),
	}
}
