package gate

import (
	"math"
	"slices"
)

// An outer run waits for the runs that are nested in it (rule 28), unless they wait for its holds: it can then only
// finish without them. A cycle with such a step is a deadlock, too. The search for a place has already collected the
// requests that such a cycle can lead through. This file reduces them once more, as reduce.go does.

// A nestedSearch decides whether a new request closes a cycle through a nested run.
type nestedSearch struct {
	*placing
	// remaining are the claims that cannot be granted yet. The new request's is the first.
	remaining []demand
	// awaitedBy has the outer runs that wait for each nested one.
	awaitedBy map[Owner][]Owner
}

// findNestedCycle sets p.cycle if the request of c would close such a cycle.
func (p *placing) findNestedCycle(c claim) {
	others := slices.Concat(p.holders, p.behind)
	isNested := func(r *Request) bool { return r.Nesting.Runs != "" }
	if !isNested(c.Request) && !slices.ContainsFunc(others, isNested) {
		return
	}
	onHeap := *p // so that p can stay on the stack of each request that has no such cycle to look for
	n := nestedSearch{placing: &onHeap, awaitedBy: make(map[Owner][]Owner)}
	if p.state.has(nestedSearchEndsEarly) && n.couldGoAnyway(c, others) {
		return
	}
	n.add(c)
	for _, r := range others {
		n.add(p.state.claimOf(r))
	}
	if isStuck := n.reduce(); isStuck && !p.isTooLarge() {
		p.cycle = n.cycle()
	}
}

// couldGoAnyway reports whether c would get its names even if the runs of all these requests, and those around them,
// kept their holds. That is nearly always so in a large pool, and spares resolving each of the others.
func (n *nestedSearch) couldGoAnyway(c claim, others []*Request) bool {
	stuck := make(map[Owner]bool)
	for _, r := range append(others, c.Request) {
		for run := range r.runAndOuterRuns {
			stuck[run] = true
		}
	}
	return n.couldGo(demand{c, make([]opening, len(c.Wants))}, stuck)
}

func (n *nestedSearch) add(c claim) {
	n.remaining = append(n.remaining, demand{claim: c})
	var outer []Owner
	for run := range c.Nesting.Runs.All {
		outer = append(outer, Owner{c.Caller.User, run})
	}
	if len(outer) > 0 {
		n.blockers(c, func(h *Hold) {
			if slices.Contains(outer, h.Owner()) {
				outer = nil
			}
		})
	}
	n.awaitedBy[c.Owner()] = outer
}

// blockers calls yield for the holds that c may have to wait for, while the budget lasts. Shared holds
// count only on a name that is full.
func (n *nestedSearch) blockers(c claim, yield func(*Hold)) {
	look := func(h *Hold) bool {
		n.budget.chargeKnownHold()
		if !h.isClosed() && !n.state.isDisowned(h.Session) {
			yield(h)
		}
		return !n.budget.isSpent()
	}
	for i, w := range c.joinedWants {
		if !c.has(i) {
			n.state.blockingHolds(c.Request, w, look)
		}
		if w.Name.Kind == Reference && n.state.isFull(c, i) {
			n.state.sharers(w.Name, look)
		}
	}
}

// reduce takes out each claim that could be granted if only the runs that wait for the remaining ones kept their
// holds. It reports whether the new request remains.
func (n *nestedSearch) reduce() bool {
	for before := math.MaxInt; len(n.remaining) < before; {
		before = len(n.remaining)
		stuck := make(map[Owner]bool)
		for _, x := range n.remaining {
			stuck[x.Owner()] = true
			for _, outer := range n.awaitedBy[x.Owner()] {
				stuck[outer] = true
			}
		}
		n.remaining = slices.DeleteFunc(n.remaining, func(x demand) bool {
			x.names = make([]opening, len(x.Wants))
			return n.couldGo(x, stuck)
		})
		if len(n.remaining) == 0 || n.remaining[0].Owner() != n.run {
			return false
		}
	}
	return true
}

// cycle returns the shortest cycle from the new request through the remaining ones, or nil. The step from an outer
// run to a nested one is a hold with only a user, a run and the name that the outer run holds.
func (n *nestedSearch) cycle() []*Hold {
	type step struct {
		claim
		path []*Hold
	}
	seen := make(map[Owner]bool)
	awaited := make(map[Owner][]claim) // what each run waits for: its own request, and those nested in it
	for _, x := range n.remaining {
		for _, run := range append([]Owner{x.Owner()}, n.awaitedBy[x.Owner()]...) {
			awaited[run] = append(awaited[run], x.claim)
		}
	}
	var found []*Hold
	for queue := []step{{claim: n.remaining[0].claim}}; len(queue) > 0 && found == nil; queue = queue[1:] {
		from := queue[0]
		n.blockers(from.claim, func(h *Hold) {
			next := awaited[h.Owner()]
			delete(awaited, h.Owner())
			for _, x := range next {
				run := x.Owner()
				if seen[run] {
					continue
				}
				seen[run] = true
				path := append(slices.Clone(from.path), h)
				if run != h.Owner() {
					path = append(path, &Hold{Name: h.Name, Mode: h.Mode, Scope: h.Scope, User: run.User, Run: run.Run})
				}
				if run == n.run {
					found = path
				}
				queue = append(queue, step{x, path})
			}
		})
	}
	return found
}
