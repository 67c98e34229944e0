package gate_test

import (
	"math"
	"slices"

	"lockd/gate"
)

// competes says whether a limit makes a request for a reference count the holders of that reference.
func (m *model) competes(r gate.Request, name gate.Name) bool {
	return name.Kind == gate.Reference && (r.Limit > 1 || m.limitOf(name) > 0)
}

// turnOf is the earliest turn of those that may wait for what the run holds, or a run around it.
func (m *model) turnOf(own gate.Request) uint64 {
	turn := uint64(math.MaxUint64)
	for _, r := range m.requests {
		for _, h := range m.holds {
			if slices.Contains(family(own), h.Run) && r.Run != h.Run &&
				slices.ContainsFunc(m.matching(r), func(w gate.Want) bool {
					return conflict(m.standing(r, w), strength(h)) || w.Name == h.Name && m.competes(r, w.Name)
				}) {
				turn = min(turn, r.Place.Turn)
			}
		}
	}
	return turn
}

// frontOf is where the requests of a turn begin in the queue.
func (m *model) frontOf(turn uint64) int {
	for i, r := range m.requests {
		if r.Place.Turn >= turn {
			return i
		}
	}
	return len(m.requests)
}

// awaited lists the runs for whose holds a request may wait.
func (m *model) awaited(r gate.Request) (runs []string) {
	r = m.asked(r)
	holds := m.holdsInTheWay(r, m.lacking(r))
	for _, w := range r.Wants {
		if _, has := m.held(r.Run, w.Name); !has && w.Mode == gate.Shared && m.competes(r, w.Name) {
			holds = append(holds, m.holdsOn(w.Name)...)
		}
	}
	for _, h := range holds {
		runs = append(runs, h.Run)
	}
	return runs
}

// reach returns those of the requests for whose runs r may wait, directly or through others of them. back
// is such a way that leads to r's own run, or nil. With nested, a run also waits for those nested in it.
func (m *model) reach(r gate.Request, among []gate.Request, nested bool) (reached []gate.Request, back []string) {
	ways := map[string][]string{r.Run: {r.Run}}
	for next := []gate.Request{r}; len(next) > 0; next = next[1:] {
		for _, run := range m.awaited(next[0]) {
			way := append(slices.Clone(ways[next[0].Run]), run)
			if run == r.Run && back == nil {
				back = way
			}
			if i := slices.IndexFunc(among, func(x gate.Request) bool { return x.Run == run }); i >= 0 && ways[run] == nil {
				ways[run], next = way, append(next, among[i])
			}
			for _, x := range among {
				if nested && run != r.Run && x.Nesting.Runs.Has(run) && ways[x.Run] == nil {
					ways[x.Run], next = way, append(next, x)
				}
			}
		}
	}
	isMissed := func(x gate.Request) bool { return x.Run == r.Run || ways[x.Run] == nil }
	return slices.DeleteFunc(slices.Clone(among), isMissed), back
}

// reduced goes through the requests again and again, and takes out those that could go if only the runs of
// the remaining ones kept their holds. A key with a limit counts as free, unless countsKeys is set.
func (m *model) reduced(requests []gate.Request, countsKeys bool) (gone, stuck []gate.Request) {
	stuck = slices.Clone(requests)
	for before := -1; len(gone) > before; {
		before = len(gone)
		for _, r := range slices.Clone(stuck) {
			if m.couldGo(r, func(h gate.Hold) bool {
				isSlot := isSemaphore(r.Wants, r.Limit) && h.Mode == gate.Shared
				return (countsKeys || !isSlot) && slices.ContainsFunc(stuck, func(x gate.Request) bool { return x.Run == h.Run })
			}) {
				gone, stuck = append(gone, r), slices.DeleteFunc(stuck, func(x gate.Request) bool { return x.Run == r.Run })
			}
		}
	}
	return gone, stuck
}

// placed is rules 5 and 6 for a request that is not in the queue. It returns the requests that go to the front
// of its turn, itself among them, or else the cycle that it would close.
func (m *model) placed(r gate.Request) (front []gate.Request, cycle []string) {
	front, back := m.reach(r, m.requests[m.frontOf(r.Place.Turn):], true)
	if cycle := m.nestedCycle(r); cycle != nil {
		return nil, cycle
	}
	if front = append(front, r); back == nil {
		return front, nil
	}
	gone, stuck := m.reduced(front, false)
	if slices.ContainsFunc(stuck, func(x gate.Request) bool { return x.Run == r.Run }) {
		_, cycle = m.reach(r, stuck, false)
	}
	return append(gone, stuck...), cycle
}

// keptWaiting lists the runs that cannot finish before r is granted: its own, and those around it, unless
// a hold of one of those is in its way (rule 28).
func (m *model) keptWaiting(r gate.Request) []string {
	lacking := m.lacking(m.asked(r))
	holds := m.holdsInTheWay(r, lacking)
	for _, w := range lacking {
		if w.Name.Kind == gate.Reference && m.isFull(r, w, m.holds) {
			holds = append(holds, m.holdsOn(w.Name)...)
		}
	}
	for _, h := range holds {
		if r.Nesting.Runs.Has(h.Run) {
			return []string{r.Run}
		}
	}
	return family(r)
}

// nestedCycle is rule 6 with outer runs that wait for their nested runs. It returns the cycle that r would close.
func (m *model) nestedCycle(r gate.Request) []string {
	stuck := append(those(m.requests, func(x gate.Request) bool { return x.Run != r.Run }), r)
	if !slices.ContainsFunc(stuck, func(x gate.Request) bool { return x.Nesting.Runs != "" }) {
		return nil
	}
	stays := func(h gate.Hold) bool {
		return slices.ContainsFunc(stuck, func(x gate.Request) bool { return slices.Contains(m.keptWaiting(x), h.Run) })
	}
	for before := -1; before != len(stuck); {
		before = len(stuck)
		stuck = those(stuck, func(x gate.Request) bool {
			return !m.couldGo(x, func(h gate.Hold) bool {
				return !(isSemaphore(x.Wants, x.Limit) && h.Mode == gate.Shared) && stays(h)
			})
		})
	}
	if !slices.ContainsFunc(stuck, func(x gate.Request) bool { return x.Run == r.Run }) {
		return nil
	}
	ways := map[string][]string{r.Run: {r.Run}}
	for next := []gate.Request{r}; len(next) > 0; next = next[1:] {
		for _, run := range m.awaited(next[0]) {
			for _, x := range those(stuck, func(x gate.Request) bool { return slices.Contains(m.keptWaiting(x), run) }) {
				way := slices.Compact(append(slices.Clone(ways[next[0].Run]), run, x.Run))
				if x.Run == r.Run {
					return way
				}
				if ways[x.Run] == nil {
					ways[x.Run], next = way, append(next, x)
				}
			}
		}
	}
	return nil
}

// cycle is rule 6 for an acquire that would have to wait.
func (m *model) cycle(r gate.Request) []string {
	r.Place.Turn = min(m.turnOf(r), m.nextTurn(r))
	_, cycle := m.placed(r)
	return cycle
}

// lineUp puts a request into the queue, unless it would close a cycle.
func (m *model) lineUp(r gate.Request) bool {
	front, cycle := m.placed(r)
	if cycle != nil {
		return false
	}
	for i := range front {
		m.requests = slices.DeleteFunc(m.requests, func(x gate.Request) bool { return x.Run == front[i].Run })
		front[i].Place.Turn = r.Place.Turn
	}
	m.requests = slices.Insert(m.requests, m.frontOf(r.Place.Turn), front...)
	return true
}

// lineUpAgain gives a run's waiting request its place anew, unless that would close a cycle.
func (m *model) lineUpAgain(old, r gate.Request) bool {
	place := len(m.ahead(old))
	m.requests = slices.Delete(m.requests, place, place+1)
	if r.Place.Turn = min(r.Place.Turn, m.turnOf(r)); !m.lineUp(r) {
		m.requests = slices.Insert(m.requests, place, old)
		return false
	}
	return true
}

// isCycle says whether the runs are a cycle that the refused request would
// close: each run waits for a hold of the next, or is around it.
func (m *model) isCycle(cycle []string, r gate.Request) bool {
	if len(cycle) < 3 || cycle[0] != r.Run || cycle[len(cycle)-1] != r.Run {
		return false
	}
	requestOf := func(run string) gate.Request {
		if own, _ := m.waiting(run); run != r.Run {
			return own
		}
		return r
	}
	for i, run := range cycle[1:] {
		from, to := requestOf(cycle[i]), requestOf(run)
		waitsForHold := from.Wants != nil && slices.Contains(m.awaited(from), run)
		waitsForNested := to.Wants != nil && slices.Contains(m.keptWaiting(to)[1:], cycle[i])
		if !waitsForHold && !waitsForNested {
			return false
		}
	}
	return true
}

// deadlocked says whether some runs could not finish even if there were no queue, or if runs wait for each
// other at a key with a limit, where rules 5 and 6 do not look.
func (m *model) deadlocked() bool {
	if _, stuck := m.reduced(m.requests, true); len(stuck) > 0 {
		return true
	}
	for _, r := range m.requests {
		if !isSemaphore(r.Wants, r.Limit) {
			continue
		}
		seen := map[string]bool{}
		for next := m.holdersAndSlots(r.Run); len(next) > 0; next = next[1:] {
			if next[0] == r.Run {
				return true
			}
			if !seen[next[0]] {
				seen[next[0]] = true
				next = append(next, m.holdersAndSlots(next[0])...)
			}
		}
	}
	return false
}

// holdersAndSlots is awaited for the request of a run, with all who have a slot of its key.
func (m *model) holdersAndSlots(run string) (runs []string) {
	r, waits := m.waiting(run)
	if !waits {
		return nil
	}
	if isSemaphore(r.Wants, r.Limit) {
		for _, h := range m.holdsOn(r.Wants[0].Name) {
			runs = append(runs, h.Run)
		}
	}
	return append(runs, m.awaited(r)...)
}

// lineUpOrRefuse is rules 5 and 6 for a waiting request after the holds of its run have changed.
func (m *model) lineUpOrRefuse(r gate.Request) {
	if m.lineUpAgain(r, r) {
		return
	}
	without, again := *m, r
	without.requests = those(m.requests, func(x gate.Request) bool { return x.Number != r.Number })
	again.Place.Turn = min(r.Place.Turn, without.turnOf(r))
	_, cycle := without.placed(again)
	m.refuseForCycle(r, again, cycle)
}

// refuseForCycle ends the waiting request r, which would close cycle in the form queued.
func (m *model) refuseForCycle(r, queued gate.Request, cycle []string) {
	then := *m
	then.holds, then.requests = slices.Clone(m.holds), slices.Clone(m.requests)
	m.lateCycles[r.Number] = func(cycle []string) bool { return then.isCycle(cycle, queued) }
	m.leave(r)
	m.answer(r, gate.Result{Code: gate.Deadlock, Run: r.Run, Cycle: cycle}, nil)
}
