package main

import (
	"context"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// listing is the JSON form of "list".
type listing struct {
	Keys  []*api.KeyState  `json:"keys"`
	Locks []*api.LockState `json:"locks"`
	// More says that --max left names out.
	More bool `json:"more"`
}

func (a *app) list(ctx context.Context, r *request) error {
	holders, waiters := r.Bool("holders"), r.Bool("waiters")
	page, err := pageOf(r)
	if err != nil {
		return err
	}
	l := &listing{Keys: []*api.KeyState{}, Locks: []*api.LockState{}}
	var names []*locks.Entry
	for _, k := range []locks.Kind{locks.Key, locks.Reference} {
		got, next, _, err := k.List(ctx, r.cluster, page, readOptions(r.Context)...)
		if err != nil {
			return err
		}
		l.More = l.More || next != ""
		if holders || waiters {
			if err := a.readRest(ctx, r, got); err != nil {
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
	if a.out.Format == render.FormatTable {
		advice.SayFreezes(ctx, r.cluster, a.out, "these freezes are in effect", locks.Clean(page.Prefix),
			readOptions(r.Context)...)
	}
	if len(names) == 0 {
		a.checkPrefix(ctx, r)
	}
	if l.More {
		a.out.Say("there are more than --max %d: choose a longer PREFIX or a larger --max", r.Int("max"))
	}
	if holders || waiters {
		return a.out.Print(l, render.WithKinds(render.HoldsTable(names...), names))
	}
	return a.out.Print(l, namesTable(names))
}

// maxLines is how many holds and waiting requests a list has before it shows only the first of
// each further name.
const maxLines = 10_000

// readRest reads the holders and waiting requests that a list of names leaves out.
func (a *app) readRest(ctx context.Context, r *request, names []*locks.Entry) error {
	lines, cut := 0, false
	for _, n := range names {
		if n.Next != "" && lines < maxLines {
			whole, err := n.Kind.Get(ctx, r.cluster, n.Name, readOptions(r.Context)...)
			if err != nil {
				return err
			}
			*n.HoldersAndWaiters = *whole.HoldersAndWaiters
		}
		lines, cut = lines+len(n.Holders)+len(n.Waiters), cut || n.Next != ""
	}
	if cut {
		a.out.Say("there are so many that some names show only the first: choose a longer PREFIX")
	}
	return nil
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
