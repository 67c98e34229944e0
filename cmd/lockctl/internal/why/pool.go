package why

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// This file has the part of "why" that explains what the waiter of a pool waits for.

// poolRuns returns the runs that wait for the name as one of a pool.
func (e *Explanation) poolRuns() (runs []*api.RunState) {
	for _, w := range render.Shown(e.Waiters) {
		if run := e.run(runKey{w.User, w.RunID}); w.Any > 0 && w.Where == nil && run != nil && run.Request != nil {
			runs = append(runs, run)
		}
	}
	return runs
}

// findPool reads the references for which poolRuns wait, api.MaxRefs at most.
func (e *Explanation) findPool(ctx context.Context, r reader) error {
	var names []string
	for _, run := range e.poolRuns() {
		names = append(names, locks.Requested(run.Request)...)
	}
	names = locks.Distinct(names)
	for _, name := range names[:min(len(names), api.MaxRefs)] {
		state, err := r.cluster.LockGet(ctx, name, r.with(client.Most(render.MaxShown))...)
		if errors.Is(err, client.ErrForbidden) {
			continue // the rules have changed since the run was read
		}
		if err != nil {
			return err
		}
		e.Pool = append(e.Pool, state)
	}
	return nil
}

// poolWaiterLines says what each of poolRuns waits for.
func (e *Explanation) poolWaiterLines() (lines []string) {
	for _, run := range e.poolRuns() {
		r := run.Request
		line := "run " + run.RunID + " waits for " + render.Requested(r, ", ")
		if r.Hidden {
			line += " and names that you may not read"
		}
		if r.Parked {
			line += "; " + render.Parked(r.Any)
		}
		lines = append(lines, line)
	}
	return lines
}

// poolMemberLines says who holds each reference of the pools.
func (e *Explanation) poolMemberLines() (lines []string) {
	for _, state := range e.Pool {
		name, holds := render.Name(state.Ref), state.Holders
		if len(holds) == 0 && len(state.CoveredBy) > 0 {
			name, holds = render.TreeAbove(state.Ref, state.CoveredBy[0].Ref), []api.Hold{state.CoveredBy[0].Hold}
		}
		switch {
		case len(state.Freezes) > 0:
			lines = append(lines, render.Name(state.Ref)+" is out of service, because "+render.Freeze(state.Freezes[0]))
		case len(holds) == 0:
			lines = append(lines, name+" is not held")
		case !locks.HasEnded(holds[0]) && holds[0].Session == "" && holds[0].Mode == api.Exclusive:
			lines = append(lines, fmt.Sprintf("%s is out of service, held by %s", name, render.Hold(holds[0])))
		default:
			lines = append(lines, render.Conflict(name, holds))
		}
	}
	return lines
}

// isInPool reports whether poolMemberLines describes the hold.
func (e *Explanation) isInPool(h api.NamedHold) bool {
	return slices.ContainsFunc(e.Pool, func(state *api.LockState) bool { return state.Ref == h.Ref })
}
