package gate

import (
	"cmp"
	"slices"
)

// claim is a request beside what its run holds.
type claim struct {
	*Request
	// joinedWants are the request's Wants, each joined with the run's hold on that
	// name: what the run would hold after the grant.
	joinedWants []Want
	// own are the run's holds on the same names, nil where it has none.
	own []*Hold
	// leftOver says that the request or one of these is still to be ended.
	leftOver bool
	// barred says which of own the request cannot take over now (takeover.go). It is nil if there is none.
	barred []bool
	// frozen skips the requests that are not in its way. A function that looks at the queue sets it.
	frozen *frozenFilter
}

// claimOf returns the claim of a request. If the run holds enough names of a pool, it claims only those.
func (s *state) claimOf(r *Request) claim {
	r = s.resolve(r, MaxResources)
	c := claim{Request: r, joinedWants: r.Wants, own: make([]*Hold, len(r.Wants)), leftOver: s.isLeftOver(r.Session)}
	if len(r.Wants) > MaxWants && !s.holdsAny(r.Owner()) {
		return c
	}
	for i, w := range r.Wants {
		own := s.holdOf(r.Owner(), w.Name)
		c.own[i] = own
		if own == nil {
			continue
		}
		c.leftOver = c.leftOver || s.isLeftOver(own.Session)
		if s.isBarred(r, own) {
			if c.barred == nil {
				c.barred = make([]bool, len(r.Wants))
			}
			c.barred[i] = true
		}
		if joined := own.join(w); joined != w {
			if &c.joinedWants[0] == &r.Wants[0] {
				c.joinedWants = slices.Clone(r.Wants)
			}
			c.joinedWants[i] = joined
		}
	}
	if r.hasChoice() && !c.leftOver {
		if held := c.firstWants(c.heldIndexes()); held != nil {
			return s.claimOf(r.narrowed(held))
		}
	}
	return c
}

// has reports whether the run holds the i-th want already, as strongly. The run need not
// wait for such a want.
func (c claim) has(i int) bool {
	return c.own[i] != nil && c.own[i].strength() == c.joinedWants[i] && (c.barred == nil || !c.barred[i])
}

// held reports whether the run holds all of the claim already.
func (c claim) held() bool {
	if c.leftOver || len(c.Wants) < c.needs() {
		return false
	}
	for i := range c.joinedWants {
		if !c.has(i) {
			return false
		}
	}
	return true
}

// newHolds counts the names of the claim on which its run has no hold.
func (c claim) newHolds() (count int) {
	for _, own := range c.own {
		if own == nil {
			count++
		}
	}
	return count
}

// isShut reports whether the claim could not get its i-th want even if all other runs were gone.
func (s *state) isShut(c claim, i int) bool {
	return !c.has(i) && (s.isFrozenFor(c.Request, c.joinedWants[i]) || s.avoids(c.Request, c.own[i]))
}

// blockedByHold reports whether holds or freezes are in the way of the claim's i-th want.
func (s *state) blockedByHold(c claim, i int) bool {
	return s.isFull(c, i) || s.hasBlockingHold(c.Request, c.joinedWants[i]) || s.isShut(c, i)
}

// blockedByRequest reports whether a request of another run that is ahead in the queue
// is in the way of one want of the claim.
func (s *state) blockedByRequest(c claim, w Want) bool {
	if s.requestsByNumber.Len() == 0 {
		return false
	}
	first := c.earliestAgainst(w)
	first.among(&s.requests[w.Name.Kind], w.exclusiveIfKey())
	s.rivals(c.Limit, w.Name, first.consider)
	if first.isBefore(c.Place) {
		return true
	}
	return s.hasSelectors() && s.blockedBySelector(c, w)
}

// available returns the wants that the claim would get now in its place (rules 5, 7 and 21), or nil.
// inLine says that only requests are in its way, so that it might get them in another place.
func (s *state) available(c claim) (wants []Want, inLine bool) {
	switch {
	case c.leftOver, len(c.Wants) < c.needs():
		return nil, false
	case c.hasChoice():
		return s.choose(c), s.requestsByNumber.Len() > 0
	}
	for i := range c.joinedWants {
		if !c.has(i) && s.blockedByHold(c, i) {
			return nil, false
		}
	}
	for i, w := range c.joinedWants {
		if !c.has(i) && s.blockedByRequest(c, w) {
			return nil, true
		}
	}
	return c.Wants, false
}

// grantable returns the wants that a waiting request may be granted now, or nil.
func (s *state) grantable(r *Request) []Want {
	return s.grantableAs(r, s.waitingClaim(r, s.newFrozenFilter(maxSkipped)))
}

// grantableAs is grantable for a request whose waitingClaim is c.
func (s *state) grantableAs(r *Request, c claim) []Want {
	// Without a task, all requests have been checked against the present policy.
	if r.Deferred || s.tasks.Len() > 0 && !s.mayWait(r) {
		return nil
	}
	wants, _ := s.available(c)
	return wants
}

// grantableAtOnce is grantable for a request that is not in the queue: it need not wait for
// those that would stand behind it there.
func (s *state) grantableAtOnce(c claim, search *searchBudget) []Want {
	own := s.requestOf(c.Owner())
	isAwaited := func(w Want) bool { return s.awaits(own, w.Name) }
	if own != nil && own.Limit != c.Limit && !s.has(overtakingReplaces) && slices.ContainsFunc(c.Wants, isAwaited) {
		return nil // the request would be granted as a hold with another limit
	}
	wants, inLine := s.availableWithin(c, search)
	if wants != nil || !inLine {
		return wants
	}
	turn, known := s.inheritedTurn(c.Request, search)
	turn = earlierTurn(turn, s.ownTurn(c.Request))
	if !known || turn == atTheEnd.Turn {
		return nil
	}
	c.Place = frontOf(turn)
	defer func() { c.Place = atTheEnd }()
	wants, _ = s.availableWithin(c, search)
	return wants
}

// availableWithin is available for a new request, whose search pays for the frozen requests that it skips.
func (s *state) availableWithin(c claim, search *searchBudget) (wants []Want, inLine bool) {
	c.frozen = search.filter.reuse(s, search.mostSkipped())
	wants, inLine = s.available(c)
	search.chargeSkipped(c.frozen)
	return wants, inLine
}

// opening says whether a claim could get one of its names. blocker is a hold that conflicts with it, and
// nil if the name is open or only lacks room.
type opening struct {
	isOpen  bool
	blocker *Hold
}

// openingOf says whether the claim would get its i-th name if the queue were empty, and only those holds
// were left for which stays is true. It looks at most holds.
func (s *state) openingOf(c claim, i int, stays func(*Hold) bool, most int) (o opening) {
	w, looks, sharers, allowed := c.joinedWants[i], 0, uint32(0), cmp.Or(c.Limit, noLimit)
	o.isOpen = true
	goesOn := func() bool {
		looks++
		return o.isOpen && looks < most
	}
	if !c.has(i) {
		s.blockingHolds(c.Request, w, func(h *Hold) bool {
			if isStaying := stays(h); isStaying {
				o = opening{blocker: h}
			}
			return goesOn()
		})
	}
	if o.isOpen && s.needsRoom(c, i) {
		s.sharers(w.Name, func(h *Hold) bool {
			if isStaying := stays(h); isStaying {
				sharers++
				allowed = min(allowed, cmp.Or(h.Limit, noLimit))
				o.isOpen = sharers < allowed
			}
			return goesOn()
		})
	}
	return o
}

// blockingHolds calls yield for the holds that keep a request from a want: those of other runs, except
// for those that it passes, and disowned ones. yield returns whether to go on. blockingHolds returns
// false if yield stopped it, or if it had to pass over more than maxPassed holds.
func (s *state) blockingHolds(r *Request, w Want, yield func(*Hold) bool) bool {
	passed, run := 0, r.Owner()
	return s.holds[w.Name.Kind].conflicting(w, func(h *Hold) bool {
		if h.Owner() != run && !s.passes(r, h, w.Name) || s.isDisowned(h.Session) {
			return yield(h)
		}
		passed++
		return passed <= maxPassed
	})
}

// hasBlockingHold reports whether a hold keeps a request from a want. It also says so
// if there are too many holds of the run itself to find out.
func (s *state) hasBlockingHold(r *Request, w Want) bool {
	return !s.blockingHolds(r, w, func(*Hold) bool { return false })
}

// ownBelow counts the run's own holds below each tree that it claims. A search for what is
// in the way of the claim must pass them all.
func (s *state) ownBelow(c claim) (count int) {
	for i, w := range c.joinedWants {
		if w.Scope == Tree && !c.has(i) {
			count += s.holdCountBelow(c.Owner(), w.Name)
		}
	}
	return count
}

func (s *state) holdCountBelow(run Owner, top Name) int {
	from, to := Name{Reference, top.Text + "/"}, Name{Reference, top.Text + afterSlash}
	return s.holdsByRun.Count(runKey{run, from}, runKey{run, to})
}

// earliest finds the request that stands first in the queue, apart from that of one run.
type earliest struct {
	except  Owner
	request *Request
	// frozen may be nil. It is asked about the requests before end, as competitors for want.
	frozen *frozenFilter
	want   Want
	end    Place
	// lineLooks counts what the searches for lines of selectors have looked at.
	lineLooks int
}

// earliestAgainst begins a search for the first request that is in the way of one want of the claim.
func (c claim) earliestAgainst(w Want) earliest {
	return earliest{except: c.Owner(), frozen: c.frozen, want: w, end: c.Place}
}

func (e *earliest) isBefore(p Place) bool { return e.request != nil && e.request.Place.before(p) }

func (e *earliest) ignores(x queueEntry) bool {
	if x.Owner() == e.except || x.Deferred {
		return true
	}
	return e.frozen != nil && x.Place.before(e.end) && e.frozen.skips(x, e.want)
}

// consider looks at one entry. It reports whether the next one at the same text may still be the first.
func (e *earliest) consider(x queueEntry) bool {
	isIgnored := e.ignores(x)
	if !isIgnored && (e.request == nil || x.Place.before(e.request.Place)) {
		e.request = x.Request
	}
	return isIgnored
}

// among looks at the requests in an index that conflict with w.
func (e *earliest) among(x *requestIndex, w Want) {
	for _, m := range conflictingModes(w.Mode) {
		trees := &x.trees[m]
		scanText(&trees[Node], w.Name.Text, e.consider)
		scanText(&trees[Tree], w.Name.Text, e.consider)
		for above, ok := parent(w.Name.Text); ok && trees[Tree].Len() > 0; above, ok = parent(above) {
			scanText(&trees[Tree], above, e.consider)
		}
		for scope := range trees {
			if w.Scope == Tree {
				below := w.Name.Text + "/"
				if least, found := trees[scope].Least(indexKey{text: below}, isBelow[queueEntry](below), e.ignores); found {
					e.consider(least)
				}
			}
		}
	}
}

// at looks at the requests in an index that wait at a text, whatever they want there. One with a selector wants
// nothing there.
func (e *earliest) at(x *requestIndex, text string) {
	consider := func(x queueEntry) bool { return x.isUnresolved() || e.consider(x) }
	for m := range x.trees {
		scanText(&x.trees[m][Node], text, consider)
		scanText(&x.trees[m][Tree], text, consider)
	}
}
