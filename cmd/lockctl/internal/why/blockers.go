package why

import (
	"cmp"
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

// maxBlockers bounds the runs that obstacles names.
const maxBlockers = 3

// obstacles says what the request r waits for, and how to end that, in indented lines that each begin with a
// newline. It leaves out what it cannot read. The situation is the same as long as only time has passed.
func obstacles(ctx context.Context, cluster *client.Client, r *api.RunRequest) (text, situation string) {
	if r.Parked {
		text += "\n  " + render.Parked(r.Any)
	}
	text += frozenText(ctx, cluster, r)
	var holds []api.NamedHold
	hasSlots := r.Limit > 1
	for _, blocker := range blockingRuns(r.Blockers)[:min(len(r.BlockedBy), maxBlockers)] {
		run, err := cluster.RunGet(ctx, blocker.id, client.OfUser(blocker.user), client.Most(locks.MaxRead))
		if err != nil {
			continue
		}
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
	// Most waiters are behind a running job. They are spared these reads until it has finished.
	if !slices.ContainsFunc(holds, func(h api.NamedHold) bool { return locks.IsAtWork(h.Hold) }) {
		for _, h := range blockedNames(ctx, cluster, r) {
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

// waiterText is for a run that is in the way only with its request.
func waiterText(run *api.RunState) string {
	if r := run.Request; r != nil && wentAhead(r.Attributes, r.PromotedBy, r.Reason) != "" {
		return "run " + run.RunID + " waits, too, and " + wentAhead(r.Attributes, r.PromotedBy, r.Reason)
	}
	text := "run " + run.RunID + " waits, too, and came first"
	if run.Request != nil && render.Client(run.Request.Client) != "" {
		text += ", " + render.Client(run.Request.Client)
	}
	return text
}
