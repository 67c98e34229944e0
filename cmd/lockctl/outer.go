package main

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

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

// outerRuns returns the runs under whose locks this process was started.
func (a *app) outerRuns() []string { return a.inherited(variableOuterRuns, variableRun) }

// outerTokens returns the fencing tokens of those locks, in decimal.
func (a *app) outerTokens() []string { return a.inherited(variableOuterTokens, variableToken) }

// inherited returns the lines of two variables: one for all locks around this process, and one for the innermost.
func (a *app) inherited(all, innermost string) []string {
	text := a.getenv(all)
	if text == "" {
		text = supervise.LostVariable(all)
	}
	var lines []string
	for line := range strings.SplitSeq(text+"\n"+a.getenv(innermost), "\n") {
		if line != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// outerLock is a lock that an outer run holds and that overlaps one that is wanted.
type outerLock struct {
	run string
	api.NamedHold
	// name is what was wanted, in canonical form, and typed how the command line spells it.
	name, typed string
	// covers says that the lock is as strong as the wanted one.
	covers bool
}

// outerLocks returns the locks of outer runs that overlap the wanted ones, which have that limit.
func (a *app) outerLocks(
	ctx context.Context, cluster *client.Client, k locks.Kind, wants []api.LockWant, limit uint32,
) ([]outerLock, error) {
	outer := a.outerRuns()
	if len(outer) == 0 {
		return nil, nil
	}
	names := make([]string, len(wants))
	// After sudo, an outer run is another user's. Only its token proves that: any user can choose the same run id.
	users, tokens := make(map[string]string), a.outerTokens()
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
	var found []outerLock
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
					found = append(found, outerLock{id, h, names[i], w.Ref, covers})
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

// avoidOuterLocks returns the names that the run can ask for: all arguments of r, or the rest of a pool.
// It returns an error if an outer run holds what the run needs.
func (a *app) avoidOuterLocks(ctx context.Context, r *request, run string, k locks.Kind) ([]api.LockWant, error) {
	wants := locks.Wants(r.args, wantedStrength(r.Context))
	if slices.Contains(a.outerRuns(), run) {
		return wants, nil // a run never waits for itself
	}
	found, err := a.outerLocks(ctx, r.cluster, k, wants, limitOf(r.Context))
	if err != nil || len(found) == 0 {
		return wants, err
	}
	if rest := restOfPool(r.args, attributesOf(r.Context).Any, found); rest != nil {
		return locks.Wants(rest, wantedStrength(r.Context)), nil
	}
	return nil, found[0].refusal("To take it once more as the same run, add --run-id " + render.Pasteable(found[0].run))
}

func (l outerLock) refusal(advice string) error {
	return exit.Usagef("%s overlaps a lock that this script runs under: run %s holds %s, and would have to end first. %s",
		render.Name(l.name), l.run, render.Name(l.Key+l.Ref), advice)
}

// enterOuterLock is for "run" inside another one. If an outer run holds what CMD needs, CMD
// takes the place of lockctl with --inside, and cannot start without. For a pool, the other references may do.
func (x *execution) enterOuterLock(ctx context.Context) error {
	k := locks.Reference
	if x.isKey {
		k = locks.Key
	}
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(x.waitUntil), 0)+x.timeout)
	defer cancel()
	found, err := x.outerLocks(ctx, x.cluster, k, locks.Wants(x.names, x.want), x.limit)
	if err != nil || len(found) == 0 {
		return err
	}
	covering := coveringLocks(found, cmp.Or(int(x.anyOf), len(x.names)))
	switch rest := restOfPool(x.names, x.anyOf, found); {
	case covering != nil && x.inside:
		return x.runInside(covering)
	case rest != nil:
		x.names = rest
		return nil
	case covering != nil:
		return covering[0].refusal("To run " + x.command[0] + " under that lock, add --inside")
	}
	return found[0].refusal("Let the outer lockctl take all that the inner one needs")
}

// coveringLocks returns locks of one run that cover count different names, or nil.
func coveringLocks(found []outerLock, count int) []outerLock {
	for _, candidate := range found {
		byName := make(map[string]outerLock)
		for _, l := range found {
			if l.covers && l.run == candidate.run {
				byName[l.name] = l
			}
		}
		if len(byName) >= count {
			byNames := func(a, b outerLock) int { return cmp.Compare(a.name, b.name) }
			return slices.SortedFunc(maps.Values(byName), byNames)[:count]
		}
	}
	return nil
}

// runInside replaces lockctl with CMD, which gets the variables of the locks.
func (x *execution) runInside(locks []outerLock) error {
	tokens, slots := make(map[string]uint64), make(map[string]int)
	for _, l := range locks {
		if tokens[l.name] = l.Token; l.Slot != nil {
			slots[l.name] = int(*l.Slot)
		}
	}
	names, values := sortedTokens(tokens)
	variables := lockVariables(locks[0].run, "", names, values)
	if len(slots) > 0 || x.hasSlots() {
		variables = append(variables, slotVariable(names, slots))
	}
	return cannotStart(syscall.Exec(x.path, x.command, withVariables(x.env, variables)))
}
