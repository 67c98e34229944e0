package gate

import (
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
}

func (s *state) claimOf(r *Request) claim {
	c := claim{Request: r, joinedWants: r.Wants, own: make([]*Hold, len(r.Wants)), leftOver: s.isLeftOver(r.Session)}
	for i, w := range r.Wants {
		own := s.holdOf(r.Owner(), w.Name)
		if c.own[i] = own; own == nil {
			continue
		}
		c.leftOver = c.leftOver || s.isLeftOver(own.Session)
		if joined := own.join(w); joined != w {
			if &c.joinedWants[0] == &r.Wants[0] {
				c.joinedWants = slices.Clone(r.Wants)
			}
			c.joinedWants[i] = joined
		}
	}
	return c
}

// has reports whether the run holds the i-th want already, as strongly. The run need not
// wait for such a want.
func (c claim) has(i int) bool { return c.own[i] != nil && c.own[i].strength() == c.joinedWants[i] }

// held reports whether the run holds all of the claim already.
func (c claim) held() bool {
	if c.leftOver {
		return false
	}
	for i := range c.joinedWants {
		if !c.has(i) {
			return false
		}
	}
	return true
}

// blockedByHold reports whether a hold of another run is in the way of the claim.
func (s *state) blockedByHold(c claim) bool {
	if c.leftOver {
		return true
	}
	if c.Limit > 1 && !c.has(0) {
		return s.vacancies(c.Wants[0].Name, c.Limit) == 0
	}
	for i, w := range c.joinedWants {
		if !c.has(i) && s.hasBlockingHold(c.Owner(), w) {
			return true
		}
	}
	return false
}

// blockedByRequest reports whether a request of another run that is ahead in the queue
// is in the way of the claim.
func (s *state) blockedByRequest(c claim) bool {
	if s.requestsByNumber.Len() == 0 {
		return false
	}
	for i, w := range c.joinedWants {
		if c.has(i) {
			continue
		}
		if first := s.firstRequest(c.Owner(), w.exclusiveIfKey()); first != nil && first.Place.before(c.Place) {
			return true
		}
	}
	return false
}

// grantable reports whether the claim of a waiting request may be granted now (rules 5
// and 7).
func (s *state) grantable(c claim) bool {
	// Without a task, all requests have been checked against the present policy.
	return !s.blockedByHold(c) && !s.blockedByRequest(c) && (s.tasks.Len() == 0 || s.mayWait(c.Request))
}

// grantableAtOnce is grantable for a request that is not in the queue: it need not wait for
// those that would stand behind it there.
func (s *state) grantableAtOnce(c claim, left *effort) bool {
	if s.blockedByHold(c) {
		return false
	}
	if own := s.requestOf(c.Owner()); own != nil && own.Limit != c.Limit && own.names(c.Wants[0].Name) {
		return false // the request would be granted as a hold with another limit
	}
	if !s.blockedByRequest(c) {
		return true
	}
	turn, known := s.turnOf(c.Owner(), left)
	c.Place = frontOf(turn)
	defer func() { c.Place = atTheEnd }()
	return known && !s.blockedByRequest(c)
}

// blockingHolds calls yield for the holds that conflict with a want: those of other runs, and disowned ones.
// yield returns whether to go on. blockingHolds returns false if yield stopped it, or if
// it came across more than MaxSearch holds of the run itself.
func (s *state) blockingHolds(run Owner, w Want, yield func(*Hold) bool) bool {
	own := 0
	return s.holds[w.Name.Kind].conflicting(w, func(h *Hold) bool {
		if h.Owner() != run || s.isDisowned(h.Session) {
			return yield(h)
		}
		own++
		return own <= MaxSearch
	})
}

// hasBlockingHold reports whether another run's hold conflicts with a want. It also says so
// if there are too many holds of the run itself to find out.
func (s *state) hasBlockingHold(run Owner, w Want) bool {
	return !s.blockingHolds(run, w, func(*Hold) bool { return false })
}

// ownBelow counts the run's own holds below each tree that it claims. A search for what is
// in the way of the claim must pass them all.
func (s *state) ownBelow(c claim) (count int) {
	for i, w := range c.joinedWants {
		if w.Scope == Tree && !c.has(i) {
			const afterSlash = string('/' + 1)
			count += s.holdsByRun.Count(runKey{c.Owner(), Name{Reference, w.Name.Text + "/"}}, runKey{c.Owner(), Name{Reference, w.Name.Text + afterSlash}})
		}
	}
	return count
}

// stepsOf returns the steps that it takes to look at a waiting request, or to end it.
func (s *state) stepsOf(r *Request) int {
	steps := len(r.Wants)
	for i, j := range r.Joins {
		steps += min(i, 1) + s.repliesOf(j.Session)/repliesPerStep
	}
	if !s.holdsAny(r.Owner()) {
		return steps
	}
	return steps + s.ownBelow(s.claimOf(r))*MaxSteps/MaxSearch
}

// firstRequest returns the first request in the queue that conflicts with a want and is
// not the run's own, or nil.
func (s *state) firstRequest(run Owner, w Want) (first *Request) {
	if s.requestsByNumber.Len() == 0 {
		return nil
	}
	own := func(x queueEntry) bool { return x.Owner() == run }
	consider := func(x queueEntry) bool {
		if !own(x) && (first == nil || x.Place.before(first.Place)) {
			first = x.Request
		}
		return own(x)
	}
	for _, m := range conflictingModes(w.Mode) {
		trees := &s.requests[w.Name.Kind].trees[m]
		scanText(&trees[Node], w.Name.Text, consider)
		scanText(&trees[Tree], w.Name.Text, consider)
		for above, ok := parent(w.Name.Text); ok && trees[Tree].Len() > 0; above, ok = parent(above) {
			scanText(&trees[Tree], above, consider)
		}
		for scope := range trees {
			if w.Scope == Tree {
				below := w.Name.Text + "/"
				if least, found := trees[scope].Least(indexKey{text: below}, isBelow[queueEntry](below), own); found {
					consider(least)
				}
			}
		}
	}
	return first
}
