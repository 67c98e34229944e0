package gate

import "math"

// A search for a place in the queue must not delay the commands of others for long. So it pays for
// what it looks at, and the commands of a log entry share the price of MaxSearch holds.
//
// The runs in a busy pool all wait for the same holds, and a search meets each many times. From level 3
// on, that costs what it takes: 64 runs that hold a name of a pool and wait for more are within the bound.

// effort is what searches may still spend.
type effort struct {
	left int
	prices
}

// prices are those of one level.
type prices struct {
	// hold is the price of looking at a hold, and repeat that of a hold whose run the search has found before.
	hold, repeat int
	// request is the price of a request that moves, and name that of each of its names.
	request, name int
	// mostMoved bounds those names for one request.
	mostMoved int
	// reserve is what each command may spend, whatever the earlier ones of its entry have spent.
	reserve int
	// remembers says that a search looks again only at what may have changed (reduce.go).
	remembers bool
}

// newEffort returns the effort of a whole entry.
func (s *state) newEffort() effort {
	p := prices{hold: 1, repeat: 1, name: requestEffort, mostMoved: MaxMoved, reserve: MaxSearch / 100}
	if s.counters.Level() >= 3 {
		p = prices{holdPrice, repeatPrice, requestPrice, namePrice, math.MaxInt, holdPrice * MaxSearch / 500, true}
	}
	return effort{p.hold * MaxSearch, p}
}

// pay returns false if the price is too high.
func (e *effort) pay(price int) bool {
	e.left -= price
	return e.left >= 0
}

// spend pays for looking at some holds.
func (e *effort) spend(holds int) bool { return e.pay(holds * e.hold) }

// isMostlyLeft reports whether the effort is about that of a whole entry.
func (e *effort) isMostlyLeft() bool { return e.left >= e.hold*MaxSearch*9/10 }

// effortFor returns what the search for a request may spend. An operator who stops work must not be
// refused, and so has an effort of its own.
func (t *Table) effortFor(r *Request) *effort {
	if !r.goesFirst() {
		return &t.effort
	}
	own := t.newEffort()
	own.left *= firstFactor
	return &own
}

// tooCostly refuses an acquire whose search has run out of effort. If earlier commands of the entry have
// spent some, its node sends it again.
func (t *Table) tooCostly(r *Request) Result {
	return Result{Code: Overloaded, Run: r.Run, More: t.sharesEffort && t.counters.Level() >= 3 && !r.goesFirst()}
}
