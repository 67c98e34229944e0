package gate

import "slices"

// A name is frozen for a request if a freeze covers it that the request does not pass (rule 27). The table does
// not store that, but works it out each time. So a freeze begins and ends in one step however long the queue is,
// and no request changes its place.
//
// A request is in the way of others only where it could be granted. A frozenFilter skips it elsewhere.

// isFrozenFor reports whether a freeze keeps r from w.
func (s *state) isFrozenFor(r *Request, w Want) bool {
	return !s.freezesAgainst(r, w, func(string) bool { return false })
}

// freezesAgainst is freezeIndex.meeting for the freezes that r does not pass. It passes those of
// maxPassedFreezes references at most.
func (s *state) freezesAgainst(r *Request, w Want, yield func(ref string) bool) bool {
	passed := 0
	return s.freezes.meeting(w, func(ref string) bool {
		if passed < maxPassedFreezes && s.passesFreezesOn(r, Name{Reference, ref}) {
			passed++
			return true
		}
		return yield(ref)
	})
}

// passesFreezesOn reports whether r names the reference as a hotfix, or belongs to work that runs there.
func (s *state) passesFreezesOn(r *Request, frozen Name) bool {
	if r.goesThrough(frozen.Text) && s.policy.MayBreak(r.Caller.User, frozen) {
		return true
	}
	memo := r.work
	if memo == nil || memo.hash != s.hash {
		return s.belongsToWorkIn(r, frozen)
	}
	belongs, isKnown := memo.belongs[frozen.Text]
	if !isKnown {
		belongs = s.belongsToWorkIn(r, frozen)
		memo.belongs[frozen.Text] = belongs
	}
	return belongs
}

// A workMemo spares a resolved request the looks at its runs' holds for each resource of its pool.
type workMemo struct {
	// hash is that of the records for which belongs is right.
	hash uint64
	// belongs has the results of belongsToWorkIn, by reference.
	belongs map[string]bool
}

// newWorkMemo returns nil if there is no freeze.
func (s *state) newWorkMemo() *workMemo {
	if s.freezes.isEmpty() {
		return nil
	}
	return &workMemo{s.hash, make(map[string]bool)}
}

func (s *state) belongsToWorkIn(r *Request, frozen Name) bool {
	for run := range r.runAndOuterRuns {
		if s.worksIn(run, frozen) {
			return true
		}
		// A pool can do without the frozen names, which may be broken devices.
		if r.Any == 0 && s.worksAbove(run, frozen) {
			return true
		}
	}
	return false
}

// isAtWork reports whether h, which may be nil, belongs to a live session.
func (s *state) isAtWork(h *Hold) bool {
	return h != nil && !h.Session.IsZero() && !s.isLeftOver(h.Session)
}

// worksIn reports whether the run holds top, or a name below it, in a session.
func (s *state) worksIn(run Owner, top Name) bool {
	looks := 0
	for h := range s.holdsByRun.From(runKey{run, Name{Reference, top.Text + "/"}}) {
		if h.Owner() != run || !isInside(h.Name, top) || looks == maxWorkLooks {
			break
		}
		if s.isAtWork(h) {
			return true
		}
		looks++
	}
	return s.isAtWork(s.holdOf(run, top))
}

// worksAbove reports whether the run holds a tree above n in a session.
func (s *state) worksAbove(run Owner, n Name) bool {
	for text, ok := parent(n.Text); ok; text, ok = parent(text) {
		if h := s.holdOf(run, Name{Reference, text}); s.isAtWork(h) && h.Scope == Tree {
			return true
		}
	}
	return false
}

// waitsForFreeze reports whether r cannot have one of its wants before a freeze ends. A freeze does not keep a
// run from what it has already.
func (s *state) waitsForFreeze(r *Request, w Want) bool {
	if own := s.holdOf(r.Owner(), w.Name); own != nil {
		w = own.join(w)
		if w == own.strength() && !r.takesOver(own) {
			return false
		}
	}
	return s.isFrozenFor(r, w)
}

// A frozenFilter skips the waiting requests that freezes keep out of the way. A nil filter skips none.
type frozenFilter struct {
	state *state
	// looks counts the names of the requests that it has skipped. Once they exceed mostLooks, it skips no more:
	// that may keep a request waiting, but lets none pass another.
	looks, mostLooks int
	// lineLooks adds up those of the searches that have used the filter, so that its owner can charge for them.
	lineLooks int
}

// newFrozenFilter returns nil if there can be nothing to skip.
func (s *state) newFrozenFilter(mostLooks int) *frozenFilter {
	if s.freezes.isEmpty() {
		return nil
	}
	return new(frozenFilter).reuse(s, mostLooks)
}

// reuse is newFrozenFilter in the memory of f, so that freezes cost other acquires no allocation.
func (f *frozenFilter) reuse(s *state, mostLooks int) *frozenFilter {
	if s.freezes.isEmpty() && !s.hasSelectors() || s.requestsByNumber.Len() == 0 {
		return nil
	}
	*f = frozenFilter{state: s, mostLooks: mostLooks}
	return f
}

func (f *frozenFilter) spent() int {
	if f == nil {
		return 0
	}
	return f.looks
}

func (f *frozenFilter) noteLines(search *earliest) {
	if f != nil {
		f.lineLooks += search.lineLooks
	}
}

func (f *frozenFilter) spentOnLines() int {
	if f == nil || !f.state.has(selectorLooksAreCharged) {
		return 0
	}
	return f.lineLooks
}

func (f *frozenFilter) isSpent() bool { return f != nil && f.looks > f.mostLooks }

// skips reports whether x, which an index lists against w, is not in its way.
func (f *frozenFilter) skips(x queueEntry, w Want) bool {
	if f == nil || f.isSpent() || f.state.freezes.isEmpty() {
		return false
	}
	isFrozen, looks := f.state.isFrozenEntry(x, w)
	if isFrozen {
		f.looks += looks
	}
	return isFrozen && !f.isSpent()
}

// isFrozenEntry is frozenFilter.skips without a bound. A request for a pool may get its other names. Any other
// request needs all its names, so one that is frozen takes it out of the way everywhere.
func (s *state) isFrozenEntry(x queueEntry, against Want) (isFrozen bool, looks int) {
	switch {
	case x.isUnresolved():
		return s.selectsOnlyFrozen(x.Request, against)
	case x.Any > 0:
		w, _ := x.want(Name{Reference, x.text})
		return s.waitsForFreeze(x.Request, w), 1
	}
	i := slices.IndexFunc(x.Wants, func(w Want) bool { return s.waitsForFreeze(x.Request, w) })
	return i >= 0, i + 1
}

// selectsOnlyFrozen reports whether all resources are frozen for an unresolved request at which it competes with w.
func (s *state) selectsOnlyFrozen(r *Request, w Want) (isFrozen bool, looks int) {
	isOpen := func(n Name) bool { return s.awaits(r, n) && !s.isFrozenFor(r, r.wantAt(n)) }
	bothShare := w.Mode == Shared && r.Wants[0].Mode == Shared
	if w.Scope == Node || bothShare {
		return !isOpen(w.Name), 1
	}
	top := w.Name
	if isInside(r.base(), top) {
		top = r.base()
	}
	if s.isFrozenFor(r, r.wantAt(top)) {
		return true, 1
	}
	for x := range s.resourcesBelow(top.Text) {
		looks++
		if isOpen(x.Name) {
			return false, looks
		}
	}
	return !isOpen(w.Name), 1 + looks
}

// noteFrozen notes that f is about to take requests out of the way of others.
func (t *Table) noteFrozen(f *FreezeRecord) {
	t.woken.service = append(t.woken.service, f.Covers())
	reconsider := func(x queueEntry) bool { return t.reconsider(x.Request) }
	t.requests[Reference].conflicting(f.Covers(), reconsider)
	if t.hasSelectors() {
		t.free(f.Covers())
	}
}

// noteWork notes that a hold begins, changes or ends. The requests of its run, and of those nested in it, may gain
// or lose the right to pass a freeze.
func (t *Table) noteWork(h *Hold) {
	if t.requestsByNumber.Len() == 0 || !t.freezes.meets(h.strength()) {
		return
	}
	if r := t.requestOf(h.Owner()); r != nil {
		t.reconsider(r)
	}
	t.requestsNestedIn(h.Owner(), t.reconsider)
}

// reconsider wakes a request and those behind it. Without steps, it leaves a task that wakes all requests, and
// returns false.
func (t *Table) reconsider(r *Request) bool {
	if !t.budget.hasSteps() {
		t.recheckAllLater()
		return false
	}
	t.budget.chargeRequest(r)
	t.prepay(r)
	t.freeWants(r)
	t.woken.requests = append(t.woken.requests, r.Number)
	return true
}

// freezesInTheWay returns the first most freezes that keep r from w.
func (s *state) freezesInTheWay(r *Request, w Want, most int) (list []FreezeRecord) {
	s.freezesAgainst(r, w, func(ref string) bool {
		for _, f := range first(most-len(list), s.freezes.on(ref)) {
			list = append(list, *f)
		}
		return len(list) < most
	})
	return list
}
