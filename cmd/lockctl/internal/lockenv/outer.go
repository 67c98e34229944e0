package lockenv

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/supervise"
)

// Each lockctl takes locks as a run of its own, so that two scripts exclude each other
// even if one program has started both. A script must then not wait for a lock under which
// it runs itself: that would never end. lockctl finds these locks by their runs, which
// LOCKD_OUTER_RUNS and LOCKD_RUN_ID name.

// OuterRuns returns the runs under whose locks this process was started.
func (env Env) OuterRuns() []string { return env.inherited(OuterRuns, Run) }

// IsJobOf reports whether this process was started by a "lockctl run" that holds its locks as run.
func (env Env) IsJobOf(run string) bool {
	return slices.Contains(strings.Split(env.Get(OuterRuns), "\n"), run)
}

// OuterRun returns the run in which own is nested, or "". That is the innermost other one of OuterRuns.
func (env Env) OuterRun(own string) string {
	for _, run := range slices.Backward(env.OuterRuns()) {
		if run != own {
			return run
		}
	}
	return ""
}

// OuterTokens returns the fencing tokens of the locks of OuterRuns, in decimal.
func (env Env) OuterTokens() []string { return env.inherited(OuterTokens, Token) }

// inherited returns the lines of two variables: one for all locks around this process, and one for the innermost.
func (env Env) inherited(all, innermost string) []string {
	text := env.Get(all)
	if text == "" {
		text = supervise.LostVariable(all)
	}
	var lines []string
	for line := range strings.SplitSeq(text+"\n"+env.Get(innermost), "\n") {
		if line != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// OuterLock is a lock that an outer run holds and that overlaps one that is wanted.
type OuterLock struct {
	Run string
	api.NamedHold
	// Name is what was wanted, in canonical form, and typed how the command line spells it.
	Name, typed string
	// covers says that the lock is as strong as the wanted one.
	covers bool
}

// OuterLocks returns the locks of outer runs that overlap the wanted ones, which have that limit.
func (env Env) OuterLocks(
	ctx context.Context, cluster *client.Client, k locks.Kind, wants []api.LockWant, limit uint32,
) ([]OuterLock, error) {
	outer := env.OuterRuns()
	if len(outer) == 0 {
		return nil, nil
	}
	names := make([]string, len(wants))
	// After sudo, an outer run is another user's. Only its token proves that: any user can choose the same run id.
	users, tokens := make(map[string]string), env.OuterTokens()
	for i, w := range wants {
		state, err := k.Get(ctx, cluster, w.Ref)
		if err != nil {
			return nil, err
		}
		names[i] = state.Name // in its canonical form
		for _, h := range state.CoveringHolds() {
			if slices.Contains(tokens, strconv.FormatUint(h.Token, 10)) {
				users[h.RunID] = h.User
			}
		}
	}
	var found []OuterLock
	for _, id := range outer {
		var options []client.ReadOption
		if user, known := users[id]; known {
			options = append(options, client.OfUser(user))
		}
		state, err := cluster.RunGet(ctx, id, options...)
		if err != nil {
			return nil, err
		}
		for _, h := range state.Holds {
			for i, w := range wants {
				if overlaps, covers := compareLocks(h, k, names[i], w, limit); overlaps {
					found = append(found, OuterLock{id, h, names[i], w.Ref, covers})
				}
			}
		}
	}
	return found, nil
}

// compareLocks says whether a hold overlaps a lock that is wanted, and whether it is as strong.
func compareLocks(h api.NamedHold, k locks.Kind, name string, w api.LockWant, limit uint32) (overlaps, covers bool) {
	if k == locks.Key {
		return h.Key == name, h.Key == name
	}
	same, above := h.Ref == name, h.Scope == api.Tree && strings.HasPrefix(name, h.Ref+"/")
	below := w.Scope == api.Tree && h.Ref != "" && strings.HasPrefix(h.Ref, name+"/")
	excludes := h.Mode != api.Shared || w.Mode == api.Shared || same && h.Limit > 0 && h.Limit <= limit
	covers = (same || above) && (h.Scope == api.Tree || w.Scope != api.Tree) && excludes
	return same || above || below, covers
}

// Refusal returns the usage error for a request that would wait for l. It ends with advice.
func (l OuterLock) Refusal(advice string) error {
	return exit.Usagef("%s overlaps a lock that this script runs under: run %s holds %s, and would have to end first. %s",
		render.Name(l.Name), l.Run, render.Name(l.Key+l.Ref), advice)
}

// Covering returns locks of one run that cover count different names, or nil.
func Covering(found []OuterLock, count int) []OuterLock {
	for _, candidate := range found {
		byName := make(map[string]OuterLock)
		for _, l := range found {
			if l.covers && l.Run == candidate.Run {
				byName[l.Name] = l
			}
		}
		if len(byName) >= count {
			byNames := func(a, b OuterLock) int { return cmp.Compare(a.Name, b.Name) }
			return slices.SortedFunc(maps.Values(byName), byNames)[:count]
		}
	}
	return nil
}

// RestOfPool returns the references of a pool that overlap no outer lock, because a script cannot get
// the others while it runs. It returns nil if fewer than count are left, or if count is zero.
func RestOfPool(refs []string, count uint32, outer []OuterLock) []string {
	rest := slices.DeleteFunc(locks.Distinct(refs), func(ref string) bool {
		return slices.ContainsFunc(outer, func(l OuterLock) bool { return locks.Clean(l.typed) == ref })
	})
	if count == 0 || len(rest) < int(count) {
		return nil
	}
	return rest
}
