package why

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// runKey identifies a run. user is empty for a run without a token.
type runKey struct{ user, id string }

// blockingRuns returns the runs for which a request waits.
func blockingRuns(b api.Blockers) []runKey {
	runs := make([]runKey, len(b.BlockedBy))
	for i, id := range b.BlockedBy {
		if runs[i].id = id; i < len(b.BlockedByUsers) && b.BlockedByUsers[i] != api.UserNobody {
			runs[i].user = b.BlockedByUsers[i]
		}
	}
	return runs
}

// maxBlockers bounds the runs that obstacles names.
const maxBlockers = 3

// obstacles says what the request r waits for, and how to end that, in indented lines that each begin with a
// newline. It leaves out what it cannot read. The situation is the same as long as only time has passed.
//
// Each waiting job calls it every few seconds, so it must not read a whole pool or tree.
func obstacles(ctx context.Context, cluster *client.Client, r *api.RunRequest) (text, situation string) {
	if r.Parked {
		text += "\n  " + render.Parked(r.Any)
	}
	text += frozenText(ctx, cluster, r)
	var holds []api.NamedHold
	hasSlots := r.Limit > 1
	nearby := sync.OnceValue(func() []api.NamedHold { return holdsAround(ctx, cluster, r) })
	for _, blocker := range blockingRuns(r.Blockers)[:min(len(r.BlockedBy), maxBlockers)] {
		run, err := cluster.RunGet(ctx, blocker.id, client.OfUser(blocker.user), client.Most(locks.MaxRead))
		if err != nil {
			continue
		}
		run.Holds = withHoldsInTheWay(run, r, nearby)
		hasSlots = hasSlots || slices.ContainsFunc(run.Holds, func(h api.NamedHold) bool { return h.Limit > 1 })
		if i := slices.IndexFunc(run.Holds, func(h api.NamedHold) bool { return subject(h, r) != "" }); i >= 0 {
			holds = append(holds, run.Holds[i])
			text += "\n  " + render.Conflict(subject(run.Holds[i], r), []api.Hold{run.Holds[i].Hold})
		} else {
			text += "\n  " + waiterText(run)
		}
	}
	if more := len(r.BlockedBy) - maxBlockers; r.MoreBlockers {
		text += "\n  and others"
	} else if more > 0 {
		text += fmt.Sprintf("\n  and %d more", more)
	}
	// Behind a running job, the blocked names do not matter yet.
	if !slices.ContainsFunc(holds, func(h api.NamedHold) bool { return locks.IsAtWork(h.Hold) }) {
		for _, h := range r.EndedHolds[:min(len(r.EndedHolds), maxBlockers)] {
			holds = append(holds, h)
			text += "\n  " + render.Conflict(cmp.Or(subject(h, r), render.Name(h.Ref)), []api.Hold{h.Hold})
		}
	}
	if hasSlots && r.Where == nil {
		text += slotsText(ctx, cluster, r)
	}
	tokens := render.JoinFunc(holds, " ", func(h api.NamedHold) string { return render.Token(h.Token) })
	text += advice.Indented(advice.Remedies(ctx, cluster, nil, holds))
	return text, fmt.Sprint(r.BlockedBy, r.FrozenBy, r.Parked, tokens)
}

// withHoldsInTheWay returns the holds of run. If they are only the first page and none is in the way of r, it adds
// the run's holds among nearby. A run may hold millions of names, so its other pages are not read.
func withHoldsInTheWay(run *api.RunState, r *api.RunRequest, nearby func() []api.NamedHold) []api.NamedHold {
	isInTheWay := func(h api.NamedHold) bool { return subject(h, r) != "" }
	if run.Next == "" || slices.ContainsFunc(run.Holds, isInTheWay) {
		return run.Holds
	}
	holds := slices.Clone(run.Holds)
	for _, h := range nearby() {
		if h.User == run.User && h.RunID == run.RunID {
			holds = append(holds, h)
		}
	}
	return holds
}

// holdsAround returns the first holds on, above and below the names of r. It leaves out what it cannot read.
func holdsAround(ctx context.Context, cluster *client.Client, r *api.RunRequest) (holds []api.NamedHold) {
	k := kindOf(r)
	for i, name := range locks.Requested(r) {
		n, err := k.Get(ctx, cluster, name, client.Most(locks.MaxRead))
		if err != nil {
			continue
		}
		holds = append(holds, n.CoveredBy...)
		entries := []*locks.Entry{n}
		if k == locks.Reference && (r.Where != nil || r.Refs[i].Scope == api.Tree) {
			below, _, _, _ := k.List(ctx, cluster, client.Page{Prefix: name + "/", Limit: locks.MaxRead})
			entries = append(entries, below...)
		}
		for _, e := range entries {
			for _, h := range e.Holders {
				holds = append(holds, k.Named(e.Name, h))
			}
		}
	}
	return holds
}

// slotsText has a line for each of the first names of r whose slots stay empty because the limits differ.
func slotsText(ctx context.Context, cluster *client.Client, r *api.RunRequest) (text string) {
	names := locks.Requested(r)
	for _, name := range names[:min(len(names), maxBlockers)] {
		n, err := kindOf(r).Get(ctx, cluster, name, client.Most(render.MaxShown))
		if err != nil {
			continue
		}
		if slots := advice.BlockedSlots(n, r.Limit); slots != "" {
			text += "\n  " + slots
		}
	}
	return text
}

// subject names what h holds of the names that r wants. It is empty if h is elsewhere.
func subject(h api.NamedHold, r *api.RunRequest) string {
	name := h.Key + h.Ref
	for _, w := range locks.Requested(r) {
		switch {
		case name == w, strings.HasPrefix(name, w+"/"):
			return render.Name(name)
		case h.Scope == api.Tree && strings.HasPrefix(w, name+"/"):
			return render.TreeAbove(w, name)
		}
	}
	return ""
}

// waiterText is for a run of which no hold was found in the way.
func waiterText(run *api.RunState) string {
	if run.Request == nil && run.HoldCount > len(run.Holds) {
		return fmt.Sprintf("run %s holds a name that is in the way, among %d", run.RunID, run.HoldCount)
	}
	if r := run.Request; r != nil && wentAhead(r.Attributes, r.PromotedBy, r.Reason) != "" {
		return "run " + run.RunID + " waits, too, and " + wentAhead(r.Attributes, r.PromotedBy, r.Reason)
	}
	text := "run " + run.RunID + " waits, too, and came first"
	if run.Request != nil && render.Client(run.Request.Client) != "" {
		text += ", " + render.Client(run.Request.Client)
	}
	return text
}
