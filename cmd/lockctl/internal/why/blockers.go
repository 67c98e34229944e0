package why

import (
	"context"
	"fmt"
	"slices"
	"strings"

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

// maxBlockers bounds the runs that Blockers names.
const maxBlockers = 3

// Blockers says which runs the request r waits for, in indented lines that each begin with a newline.
// It leaves out a run that it cannot read.
func Blockers(ctx context.Context, cluster *client.Client, r *api.RunRequest) (text string) {
	if r.Parked {
		text += "\n  " + render.Parked(r.Any)
	}
	text += frozenText(ctx, cluster, r)
	hasSlots := r.Limit > 1
	for _, blocker := range blockingRuns(r.Blockers)[:min(len(r.BlockedBy), maxBlockers)] {
		run, err := cluster.RunGet(ctx, blocker.id, client.OfUser(blocker.user), client.Most(locks.MaxRead))
		if err == nil {
			text += "\n  " + blockerText(run, locks.Requested(r))
			hasSlots = hasSlots || slices.ContainsFunc(run.Holds, func(h api.NamedHold) bool { return h.Limit > 1 })
		}
	}
	if more := len(r.BlockedBy) - maxBlockers; r.MoreBlockers {
		text += "\n  and others"
	} else if more > 0 {
		text += fmt.Sprintf("\n  and %d more", more)
	}
	if hasSlots && r.Where == nil {
		text += slotsText(ctx, cluster, r)
	}
	return text
}

// slotsText has a line for each of the first names of r whose slots stay empty because the limits differ.
func slotsText(ctx context.Context, cluster *client.Client, r *api.RunRequest) (text string) {
	kind, names := locks.Reference, locks.Requested(r)
	if r.Key != "" {
		kind = locks.Key
	}
	for _, name := range names[:min(len(names), maxBlockers)] {
		n, err := kind.Get(ctx, cluster, name, client.Most(render.MaxShown))
		if err != nil {
			continue
		}
		if slots := advice.BlockedSlots(n, r.Limit); slots != "" {
			text += "\n  " + slots
		}
	}
	return text
}

// blockerText says what a run that is in the way holds, or that it waits itself.
func blockerText(run *api.RunState, wanted []string) string {
	for _, h := range run.Holds {
		name := h.Key + h.Ref
		for _, w := range wanted {
			switch {
			case name == w, strings.HasPrefix(name, w+"/"):
				return render.Name(name) + " is held by " + render.Hold(h.Hold)
			case h.Scope == api.Tree && strings.HasPrefix(w, name+"/"):
				return render.TreeAbove(w, name) + " is held by " + render.Hold(h.Hold)
			}
		}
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
