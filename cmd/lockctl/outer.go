package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"lockd/api"
	"lockd/client"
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
	// name is what was wanted.
	name string
	// covers says that the lock is as strong as the wanted one.
	covers bool
}

// outerLocks returns the locks of outer runs that overlap the wanted ones.
func (a *app) outerLocks(ctx context.Context, cluster *client.Client, k kind, wants []api.LockWant) ([]outerLock, error) {
	outer := a.outerRuns()
	if len(outer) == 0 {
		return nil, nil
	}
	names := make([]string, len(wants))
	// After sudo, an outer run is another user's. Only its token proves that: any user can choose the same run id.
	users, tokens := make(map[string]string), a.outerTokens()
	for i, w := range wants {
		state, err := k.get(ctx, cluster, w.Ref)
		if err != nil {
			return nil, err
		}
		names[i] = state.name // in its canonical form
		for _, h := range state.coveringHolds() {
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
				if overlaps, covers := compareLocks(h, k, names[i], w); overlaps {
					found = append(found, outerLock{id, h, names[i], covers})
				}
			}
		}
	}
	return found, nil
}

// compareLocks says whether a hold overlaps a lock that is wanted, and whether it is as strong.
func compareLocks(h api.NamedHold, k kind, name string, w api.LockWant) (overlaps, covers bool) {
	if k == key {
		return h.Key == name, h.Key == name
	}
	same, above := h.Ref == name, h.Scope == api.Tree && strings.HasPrefix(name, h.Ref+"/")
	below := w.Scope == api.Tree && h.Ref != "" && strings.HasPrefix(h.Ref, name+"/")
	covers = (same || above) && (h.Scope == api.Tree || w.Scope != api.Tree) && (h.Mode != api.Shared || w.Mode == api.Shared)
	return same || above || below, covers
}

// refuseOuterLocks returns an error if an outer run holds what the run wants.
func (a *app) refuseOuterLocks(ctx context.Context, r *request, run string, k kind, wants []api.LockWant) error {
	if slices.Contains(a.outerRuns(), run) {
		return nil // a run never waits for itself
	}
	found, err := a.outerLocks(ctx, r.cluster, k, wants)
	if err != nil || len(found) == 0 {
		return err
	}
	return found[0].refusal("To take it once more as the same run, add --run-id " + pasteable(found[0].run))
}

func (l outerLock) refusal(advice string) error {
	return usageError("%s overlaps a lock that this script runs under: run %s holds %s, and would have to end first. %s",
		readableName(l.name), l.run, readableName(l.Key+l.Ref), advice)
}

// enterOuterLock is for "run" inside another one. If an outer run holds what CMD needs, CMD
// takes the place of lockctl with --inside, and cannot start without.
func (x *execution) enterOuterLock(ctx context.Context) error {
	k, wants := reference, make([]api.LockWant, len(x.names))
	if x.isKey {
		k = key
	}
	for i, name := range x.names {
		wants[i] = x.want
		wants[i].Ref = name
	}
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(x.waitUntil), 0)+x.timeout)
	defer cancel()
	found, err := x.outerLocks(ctx, x.cluster, k, wants)
	if err != nil || len(found) == 0 {
		return err
	}
	tokens := make(map[string]uint64)
	for _, l := range found {
		if l.covers && l.run == found[0].run {
			tokens[l.name] = l.Token
		}
	}
	switch {
	case len(tokens) < len(x.names):
		return found[0].refusal("Let the outer lockctl take all that the inner one needs")
	case !x.inside:
		return found[0].refusal("To run " + x.command[0] + " under that lock, add --inside")
	}
	names, values := sortedTokens(tokens)
	env := withVariables(x.env, lockVariables(found[0].run, "", names, values))
	if slot := found[0].Slot; slot != nil {
		env = withVariables(env, []string{fmt.Sprint(variableSlot, "=", *slot)})
	}
	return cannotStart(syscall.Exec(x.path, x.command, env))
}
