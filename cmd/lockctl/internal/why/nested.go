package why

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
)

// A nested "lockctl run" is a run of its own, and the cluster does not assume that the outer run waits for it
// (rule 28). A script usually does, so two scripts can hang in a cycle that the cluster has not refused.

// nestedSearchTime bounds the search for such a cycle.
const nestedSearchTime = 2 * time.Second

func keyOf(run *api.RunState) runKey { return runKey{run.User, run.RunID} }

// outerOf returns the run in which run is nested. Its id is empty if there is none.
func outerOf(run *api.RunState) runKey {
	if run.Request != nil {
		return runKey{run.User, run.Request.OuterRunID}
	}
	for _, h := range run.Holds {
		if h.OuterRunID != "" {
			return runKey{run.User, h.OuterRunID}
		}
	}
	return runKey{}
}

// awaited returns the runs that block the request of run, and those of runs that are nested in it.
func awaited(run *api.RunState, runs []*api.RunState) (keys []runKey) {
	if run.Request != nil {
		keys = blockingRuns(run.Request.Blockers)
	}
	for _, inner := range runs {
		if inner != run && outerOf(inner) == keyOf(run) {
			keys = append(keys, keyOf(inner))
		}
	}
	return keys
}

// findNestedCircle looks for a cycle through nested runs. A failed read only shortens the search.
func (e *Explanation) findNestedCircle(ctx context.Context, r reader) {
	ctx, cancel := context.WithTimeout(ctx, nestedSearchTime)
	defer cancel()
	runs := stuckRuns(r.addDependents(ctx, slices.Clone(e.Runs)))
	if !slices.ContainsFunc(e.Runs, func(run *api.RunState) bool { return slices.Contains(runs, run) }) {
		return // a cycle elsewhere does not block this name
	}
	circle := findPath(runs, func(run *api.RunState) []runKey { return awaited(run, runs) })
	for i, key := range circle {
		e.Circle = append(e.Circle, key.id)
		if run := findRun(runs, key); i > 0 && run.Request != nil {
			e.nested = append(e.nested, run)
		}
	}
}

// addDependents adds the runs that wait for one of runs, directly or not. The search goes backwards,
// because a run names its outer run but not its inner ones.
func (r reader) addDependents(ctx context.Context, runs []*api.RunState) []*api.RunState {
	var queue []runKey
	for _, run := range runs {
		queue = append(queue, keyOf(run))
	}
	seen, seenNames := make(map[runKey]bool), make(map[api.Name]bool)
	for len(queue) > 0 && len(runs) < 4*maxRuns && ctx.Err() == nil {
		key := queue[0]
		queue = queue[1:]
		if key.id == "" || seen[key] {
			continue
		}
		seen[key] = true
		run := findRun(runs, key)
		if run == nil {
			var err error
			run, err = r.cluster.RunGet(ctx, key.id, r.with(client.Most(locks.MaxRead), client.OfUser(key.user))...)
			if err != nil {
				continue
			}
			runs = append(runs, run)
		}
		queue = append(queue, outerOf(run))
		for _, h := range run.Holds {
			if name := (api.Name{Key: h.Key, Ref: h.Ref}); !seenNames[name] && len(seenNames) < maxRuns {
				seenNames[name] = true
				queue = append(queue, r.waitingFor(ctx, name, h.Scope)...)
			}
		}
	}
	return runs
}

// waitingFor returns the runs that may be waiting for a hold on name.
func (r reader) waitingFor(ctx context.Context, name api.Name, scope api.Scope) (keys []runKey) {
	add := func(waiters ...api.Wait) {
		for _, w := range waiters {
			keys = append(keys, runKey{w.User, w.RunID})
		}
	}
	kind, text := locks.Split(name)
	page := client.Page{Prefix: text, Limit: 1}
	if scope == api.Tree {
		page.Limit = locks.MaxRead
	}
	// A user can see a tree lock without permission to read its name. Unlike that read, a list is never forbidden.
	entries, _, _, _ := kind.List(ctx, r.cluster, page, r.options...)
	for _, n := range entries {
		if n.Name == text {
			if whole, err := kind.Get(ctx, r.cluster, text, r.with(client.Most(locks.MaxRead))...); err == nil {
				n = whole
			}
		}
		if locks.Covers(text, n.Name) {
			add(n.Waiters...)
		}
		if state, ok := n.Answer.(*api.LockState); ok {
			for _, w := range state.WaitingAbove {
				add(w.Wait)
			}
		}
	}
	if kind == locks.Key {
		return keys
	}
	if list, err := r.cluster.ResourceList(ctx, text, nil, r.options...); err == nil {
		for _, w := range list.Waiters {
			add(w.Wait)
		}
	}
	return keys
}

// stuckRuns removes the runs that can finish. A request for a slot or a pool needs only one of its blockers to do so.
func stuckRuns(runs []*api.RunState) []*api.RunState {
	isStuck := func(key runKey) bool { return findRun(runs, key) != nil }
	canFinish := func(run *api.RunState) bool {
		others := awaited(run, runs)
		hasChoice := run.Request != nil && (run.Request.Limit > 1 || run.Request.Any > 0)
		if hasChoice && slices.ContainsFunc(others, func(key runKey) bool { return !isStuck(key) }) {
			return true
		}
		return !slices.ContainsFunc(others, isStuck)
	}
	for {
		rest := slices.DeleteFunc(slices.Clone(runs), canFinish)
		if len(rest) == len(runs) {
			return rest
		}
		runs = rest
	}
}

// nestedLines explains a cycle through nested runs.
func (e *Explanation) nestedLines() (lines []string) {
	for _, run := range e.nested {
		inside := ""
		if outer := run.Request.OuterRunID; outer != "" {
			inside = ", inside run " + outer + ","
		}
		lines = append(lines, fmt.Sprintf("run %s%s waits for %s", run.RunID, inside, requestText(run.Request)))
	}
	if lines == nil {
		return nil
	}
	return append(lines, "Stop one of these jobs. To avoid the cycle, nest the locks in the same order everywhere.")
}
