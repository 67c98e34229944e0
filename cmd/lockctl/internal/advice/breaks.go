package advice

import (
	"context"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// BeforeBreak says what a person must know about the min-hold or the lock delay of h, before it is broken.
func BeforeBreak(ctx context.Context, cluster *client.Client, n *locks.Entry, h api.Hold) (notes []string) {
	hasMinHold := !h.MinHoldUntil.IsZero()
	if !locks.HasEnded(h) {
		if h.KeepOnFailure > 0 && !h.Kept {
			notes = append(notes, "the job has --keep-on-failure, so the lock will be kept, unless the cluster is below level 7")
		}
		return notes
	}
	notes = notesOn(ctx, cluster, n.Kind.Named(n.Name, h))
	if !hasMinHold {
		return notes
	}
	effect := "once it is unblocked, the job can run again"
	if n.WaiterCount > 0 && h.StoppingRunID == "" {
		effect += ". A waiting run starts at once"
	}
	return slices.Insert(notes, len(notes)-1, effect)
}

// AfterBreak says what still blocks n after the break of h. isKept is from the response.
func AfterBreak(ctx context.Context, cluster *client.Client, n *locks.Entry, h api.Hold, isKept bool) (notes []string) {
	if isKept {
		return []string{render.Name(n.Name) + " is kept as after a failure, once the job has stopped. " +
			"A retry with the same run id takes it over, and this shows how to release it: " +
			render.Command("why "+n.Kind.Flag(), n.Name)}
	}
	if h.KeepOnFailure > 0 && !h.Kept && !locks.HasEnded(h) {
		notes = append(notes, render.Name(n.Name)+" is not kept, despite --keep-on-failure, so the next job can start")
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	now, err := n.Kind.Get(ctx, cluster, n.Name, client.Most(locks.MaxRead))
	if err != nil {
		return notes
	}
	broken := api.Ending{Token: h.Token, End: api.WasBroken, AcquiredAt: h.AcquiredAt}
	i := slices.IndexFunc(now.Holders, func(left api.Hold) bool {
		return locks.HasEnded(left) && (left.Token == h.Token || locks.IsEndingOf(broken, left))
	})
	if i < 0 {
		return notes
	}
	left := now.Holders[i]
	notes = append(notes, render.Name(n.Name)+" stays blocked "+render.Blocked(left))
	if !left.MinHoldUntil.IsZero() {
		notes = append(notes, "to let the job run again before that, unblock it: "+BreakCommand(n, left, "WHY"))
	}
	return notes
}
