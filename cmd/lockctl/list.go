package main

import (
	"context"

	"lockd/cmd/lockctl/internal/locks"
)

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
