package gate

import (
	"cmp"
	"slices"
)

// A request for a pool wants Any of its names (rule 21). It stands in the queue at all of them, like any
// request. When enough are free, it is narrowed to those, and granted like a request for them alone.

// needs returns how many of its names the request must get.
func (r *Request) needs() int { return cmp.Or(int(r.Any), len(r.Wants)) }

// hasChoice reports whether the request can do without some of its names.
func (r *Request) hasChoice() bool { return r.needs() < len(r.Wants) }

// narrowed returns the request for some of its wants.
func (r *Request) narrowed(wants []Want) *Request {
	if len(wants) == len(r.Wants) && !r.isUnresolved() {
		return r
	}
	part := *r
	part.Wants = wants
	part.isResolved = true
	part.scanned, part.tried = 0, 0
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
		if c.has(i) || s.blockedByHold(c, i) {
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
		if len(indexes) < c.needs() && !s.blockedByRequest(c, c.joinedWants[x.index]) {
			indexes = append(indexes, x.index)
		}
	}
	return c.firstWants(indexes)
}
