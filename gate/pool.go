package gate

import (
	"cmp"
	"slices"
)

// A request for a pool wants Any of its names (rule 21). It stands in the queue at all of them, like any
// request. When enough are free, it is narrowed to those, and granted like a request for them alone.
//
// A request for several names of a pool keeps the first free ones until it has enough. While too few are
// in service it would keep them in vain, so it is parked: it is in the way of no other request.

// needs returns how many of its names the request must get.
func (r *Request) needs() int { return cmp.Or(int(r.Any), len(r.Wants)) }

// hasChoice reports whether the request can do without some of its names.
func (r *Request) hasChoice() bool { return r.needs() < len(r.Wants) }

// narrowed returns the request for some of its wants.
func (r *Request) narrowed(wants []Want) *Request {
	if len(wants) == len(r.Wants) {
		return r
	}
	part := *r
	part.Wants = wants
	return &part
}

// firstWants returns the wants at the first c.needs() of the indexes, sorted by name. It returns nil if
// there are too few.
func (c claim) firstWants(indexes []int) []Want {
	if len(indexes) < c.needs() {
		return nil
	}
	wants := make([]Want, 0, c.needs())
	for _, i := range slices.Sorted(slices.Values(indexes[:c.needs()])) {
		wants = append(wants, c.Wants[i])
	}
	return wants
}

// heldIndexes returns the wants that the run holds already. Holds in the session of the request come
// first, then the oldest, so that asking again gives the same names even if the run has taken more since.
func (c claim) heldIndexes() (indexes []int) {
	for i := range c.Wants {
		if c.has(i) {
			indexes = append(indexes, i)
		}
	}
	age := func(i int) uint64 {
		if c.own[i].Session != c.holdSession() {
			return MaxToken + c.own[i].Token
		}
		return c.own[i].Token
	}
	slices.SortFunc(indexes, func(a, b int) int { return cmp.Compare(age(a), age(b)) })
	return indexes
}

// formerSession returns the private session that an earlier copy of an acquire with a TTL may have opened:
// that of the run's oldest hold in the pool that has one. It is zero if there is none.
func (s *state) formerSession(run Owner, pool []Want) SessionID {
	oldest := &Hold{Token: MaxToken}
	for _, w := range pool {
		if h := s.holdOf(run, w.Name); h != nil && h.Token < oldest.Token {
			if x := s.session(h.Session); x != nil && x.Private {
				oldest = h
			}
		}
	}
	return oldest.Session
}

// choose returns the wants of a pool that the claim would get now, or nil.
func (s *state) choose(c claim) []Want {
	type option struct {
		index, holders int
		lastUse, turn  uint64
	}
	var free []option
	size := uint64(len(c.Wants))
	for i, w := range c.joinedWants {
		if c.has(i) || s.blockedByHold(c, i) || s.blockedByRequest(c, w) {
			continue
		}
		// A busy table forgets histories. The turn then keeps the first name from getting all the use.
		x := option{index: i, holders: s.holderCount(w.Name), turn: (uint64(i) + size - s.counters.Token%size) % size}
		if h, found := s.histories.Get(w.Name); found {
			x.lastUse = h.order()
		}
		free = append(free, x)
	}
	slices.SortFunc(free, func(a, b option) int {
		return cmp.Or(cmp.Compare(a.holders, b.holders), cmp.Compare(a.lastUse, b.lastUse), cmp.Compare(a.turn, b.turn))
	})
	indexes := c.heldIndexes()
	for _, x := range free {
		indexes = append(indexes, x.index)
	}
	return c.firstWants(indexes)
}

// isPersistent reports whether a run has the hold without a session.
func (h *Hold) isPersistent() bool { return h.Session.IsZero() && !h.isClosed() }

// mustPark reports whether persistent holds alone keep the claim from enough names of its pool.
func (s *state) mustPark(c claim) bool {
	return c.Any > 1 && !s.couldBeGranted(c, (*Hold).isPersistent, MaxListed)
}

// noteService notes that a hold begins, changes or ends. If it is persistent, pools may gain or lose a name.
func (t *Table) noteService(h *Hold) {
	if h.isPersistent() && h.Name.Kind == Reference && !t.pools.isEmpty() {
		t.woken.service = append(t.woken.service, Want{Name: h.Name, Scope: h.Scope})
	}
}

// reviewPools parks the requests that the command has left with too few names, and brings back those
// that have enough again. If there are too many to look at, it leaves a task.
func (t *Table) reviewPools() {
	first := len(t.woken.requests)
	for _, w := range t.woken.service {
		finished := t.pools.conflicting(w, func(x queueEntry) bool {
			if w.Scope == Tree && slices.Contains(t.woken.requests[first:], x.Number) {
				return true // it has several names in the tree
			}
			if !t.spendSteps(x.Request) {
				return false
			}
			t.woken.requests = append(t.woken.requests, x.Number)
			return true
		})
		if !finished && t.fullRechecks == 0 {
			t.addTask(Task{Recheck: 1})
		}
	}
	if t.pools.isEmpty() {
		return
	}
	for _, number := range t.woken.requests {
		if r := t.request(number); r != nil && r.Any > 1 && r.Parked != t.mustPark(t.claimOf(r)) {
			changed := *r
			changed.Parked = !r.Parked
			t.dropRequest(r)
			t.putRequest(&changed)
			if changed.Parked {
				t.freeWants(r)
			}
		}
	}
}
