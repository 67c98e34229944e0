package gate

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
)

// Check verifies every invariant of the table and returns an error that names
// those that are broken, if any. It reads the whole table and changes nothing.
func (t *Table) Check() error {
	c := checker{state: &t.state}
	c.records(nil)
	c.indexes()
	for r := range c.requestsByNumber.All {
		if c.tasks.Len() == 0 && !c.mayWait(r) {
			c.fail("request %d of %q is not allowed but waits", r.Number, r.Run)
		}
		if r.Deferred && c.tasks.Len() == 0 && c.nextAdmissible(r.Owner()) == r {
			c.fail("request %d of %q is no duplicate but is deferred", r.Number, r.Run)
		}
		wholePool := c.resolve(r, MaxResources) // so that a wrong shortlist shows
		if c.tasks.Len() == 0 && c.grantable(wholePool) != nil {
			c.fail("request %d of %q is grantable but waits", r.Number, r.Run)
		}
	}
	return errors.Join(c.broken...)
}

// checkRecords is Check for a table that was made from its records just now, so that
// its indexes agree.
func (t *Table) checkRecords(together Together) error {
	c := checker{state: &t.state}
	c.records(together)
	return errors.Join(c.broken...)
}

type checker struct {
	*state
	broken []error
}

// maxBroken bounds the broken invariants that Check names.
const maxBroken = 20

func (c *checker) fail(format string, args ...any) {
	if len(c.broken) < maxBroken {
		c.broken = append(c.broken, fmt.Errorf("gate: "+format, args...))
	}
}

// A holdChecker verifies a part of the holds, and counts them.
type holdChecker struct {
	checker
	tokens          []uint64
	closed, limited int
}

// check verifies the holds of View.BorrowedHolds whose positions are at least from, and less than to.
func (c *holdChecker) check(from, to int) {
	c.tokens = make([]uint64, 0, c.holdCount/2+1)
	// Plain holds are the bulk of a large table. They overlap each other only if they have the same name, and
	// then come one after the other. So most of them need no search among the plain holds. The first hold
	// of a part needs that search, because the hold before it is in another part.
	withoutPlain, last := *c.state, Name{}
	for _, k := range kinds {
		withoutPlain.holds[k].trees[Exclusive][Node] = index[indexKey, nameEntry, *Hold]{}
	}
	for h := range c.borrowedHolds(from, to) {
		among := c.state
		if h.Mode == Exclusive && h.Scope == Node && !h.isClosed() && h.Name != last && len(c.tokens) > 0 {
			among = &withoutPlain
		}
		c.tokens, last = append(c.tokens, h.Token), h.Name
		c.overlaps(h, among)
		c.hold(h)
		if h.isClosed() {
			c.closed++
		}
		if h.Limit > 1 {
			c.limited++
		}
	}
}

// holdRecords verifies the holds, in two halves.
func (c *checker) holdRecords(together Together) {
	a, b := &holdChecker{checker: checker{state: c.state}}, &holdChecker{checker: checker{state: c.state}}
	together.run(func() { a.check(0, c.holdCount/2) }, func() { b.check(c.holdCount/2, math.MaxInt) })
	c.broken = slices.Concat(c.broken, a.broken, b.broken)
	c.broken = c.broken[:min(len(c.broken), maxBroken)]
	tokens := append(a.tokens, b.tokens...)
	slices.Sort(tokens)
	if n := len(slices.Compact(tokens)); n != c.holdCount {
		c.fail("%d holds have %d tokens", c.holdCount, n)
	}
	if c.holdsByRun.Len()+a.closed+b.closed != c.holdCount {
		c.fail("a run holds one name twice")
	}
	if c.slots.Len() != a.limited+b.limited {
		c.fail("two holds have one slot")
	}
}

// records verifies what the rules say of the records.
func (c *checker) records(together Together) {
	v := &View{state: c.state}
	c.holdRecords(together)
	for r := range v.AllRequests() {
		if x := c.session(r.Session); r.Number > c.counters.Number || x == nil && c.tasks.Len() == 0 {
			c.fail("request %d is above the counter or has no session", r.Number)
		}
	}
	for x := range v.AllSessions() {
		if x.ID.Number > c.counters.Number || x.Restart > c.counters.Restart || x.Restart > 0 && !x.Private {
			c.fail("session %v is above a counter", x.ID)
		}
		if x.Private && c.idle(x.ID.Number) {
			c.fail("private session %v is idle", x.ID)
		}
	}
	for cache := range c.replies.All {
		c.eachReply(&cache, func(r *Reply) bool {
			c.reply(&cache, r)
			return true
		})
	}
	for h := range c.histories.All {
		c.history(&h)
	}
	for i := range c.evictionQueues {
		if n := c.evictionQueues[i].Len(); n > MaxHistories {
			c.fail("%d names have a history", n)
		}
	}
}

func (c *checker) hold(h *Hold) {
	switch {
	case h.Token == 0 || h.Token > c.counters.Token:
		c.fail("%v: token %d is above the counter", h.Name, h.Token)
	case h.isClosed() != (h.Ended != 0):
		c.fail("%v: token %d has no run and no ending", h.Name, h.Token)
	case h.isClosed() && h.Delay == 0 && h.Window == nil:
		c.fail("%v: token %d keeps it closed for ever", h.Name, h.Token)
	case h.Stopping != nil && (h.Ended != EndBroken || h.Delay == 0):
		c.fail("%v: token %d waits for a job without a break or a timer", h.Name, h.Token)
	case !h.Session.IsZero() && c.session(h.Session) == nil && !c.isLeftOver(h.Session):
		c.fail("%v: session %v of token %d is gone", h.Name, h.Session, h.Token)
	case h.Name.Kind == Reference && h.Limit != 0 && (h.Limit == 1 || h.Limit > MaxLimit || h.Mode != Shared):
		c.fail("%v: a reference in mode %v with limit %d", h.Name, h.Mode, h.Limit)
	case h.HoldFor > 0 && (h.Window == nil || !h.isPersistent()):
		c.fail("%v: token %d is to end by itself, and has a session or no timer", h.Name, h.Token)
	case h.Name.Kind == Key && (h.Limit == 0 || h.Limit > MaxLimit || h.Mode != keyMode(h.Limit) || h.Scope != Node):
		c.fail("%v: a key's hold with limit %d", h.Name, h.Limit)
	case h.Slot >= max(h.Limit, 1) || h.Limit > 1 && c.holderCount(h.Name) > int(h.Limit):
		c.fail("%v: slot %d, or more holders than %d", h.Name, h.Slot, h.Limit)
	}
}

// overlaps looks for holds of other runs that h must not overlap.
func (c *checker) overlaps(h *Hold, among *state) {
	if h.Mode == Shared && !h.isClosed() {
		return // what it overlaps is exclusive and looks for it
	}
	// A closed name may overlap other holds of its former run.
	former := Owner{}
	among.blockingHolds(&Request{Caller: Caller{User: h.User}, Run: h.Run}, h.strength(), func(other *Hold) bool {
		switch {
		case other.Owner() == h.Owner(): // it is left over
		case h.hasPassed(other), other.hasPassed(h):
		case h.isClosed() && (former == Owner{} || former == other.Owner()):
			former = other.Owner()
		case !other.isClosed():
			c.fail("%v: token %d of %q overlaps token %d of %q on %v", h.Name, h.Token, h.Run, other.Token, other.Run, other.Name)
		}
		return true
	})
}

func (c *checker) reply(cache *replyCache, r *Reply) {
	_, alive := c.sessions.Get(r.Session)
	if !alive || cache.seen(r.Seq) || (r.Request != 0) == (r.Result != nil) || r.Request != 0 && c.request(r.Request) == nil {
		c.fail("session %d: the reply to seq %d, which waits for request %d, is out of place", r.Session, r.Seq, r.Request)
	}
}

func (c *checker) history(h *history) {
	last := uint64(0)
	for _, e := range h.endings {
		hasStrayOperator := e.By != nil && e.End != EndBroken && e.End != EndReleased
		if e.Name != h.name || e.Order <= last || e.Order > c.counters.Ending || hasStrayOperator {
			c.fail("%v: ending %d is out of place", h.name, e.Order)
		}
		last = e.Order
	}
}

// indexes rebuilds the table from its records and compares all that was derived
// from them.
func (c *checker) indexes() {
	now, anew := c.state, &rebuild(&View{state: c.state}).state
	for _, x := range []struct {
		what string
		same bool
	}{
		{"holds by run", sameHolds(now.holdsByRun.All, anew.holdsByRun.All)},
		{"holds by session", sameHolds(now.holdsBySession.All, anew.holdsBySession.All)},
		{"lock delays", sameItems(now.lockDelays.All, anew.lockDelays.All)},
		{"stopping holds", sameItems(now.stopping.All, anew.stopping.All)},
		{"deferred requests", sameItems(now.deferred.All, anew.deferred.All)},
		{"requests by run", sameItems(now.requestsByRun.All, anew.requestsByRun.All)},
		{"requests by session", sameItems(now.requestsBySession.All, anew.requestsBySession.All)},
		{"holds on keys", sameHolds(now.holds[Key].all, anew.holds[Key].all)},
		{"holds on references", sameHolds(now.holds[Reference].all, anew.holds[Reference].all)},
		{"requests for keys", sameItems(now.requests[Key].all, anew.requests[Key].all)},
		{"requests for references", sameItems(now.requests[Reference].all, anew.requests[Reference].all)},
		{"requests with a limit", sameItems(now.limited.all, anew.limited.all)},
		{"requests for pools", sameItems(now.parkable.all, anew.parkable.all)},
		{"requests with a selector", sameItems(now.selectors.all, anew.selectors.all)},
		{"parked requests with a selector", sameItems(now.parkedSelectors.all, anew.parkedSelectors.all)},
		{"rechecks counted", now.fullRechecks == anew.fullRechecks},
		{"nested requests", sameItems(now.nested.All, anew.nested.All)},
		{"freezes by token", sameItems(now.freezes.byToken.All, anew.freezes.byToken.All)},
		{"freezes by account", sameItems(now.freezes.byAccount.All, anew.freezes.byAccount.All)},
		{"build numbers by account", sameItems(now.builds.byAccount.All, anew.builds.byAccount.All)},
		{"resources by label", sameItems(now.labelled.tree.All, anew.labelled.tree.All)},
		{"untaken resources", sameItems(now.untaken.tree.All, anew.untaken.tree.All)},
		{"privileged selectors", sameItems(now.privileged.All, anew.privileged.All)},
		{"slots", sameItems(now.slots.All, anew.slots.All)},
		{"latest requests", sameItems(now.latestRequests.All, anew.latestRequests.All)},
		{"windows", sameItems(now.windows.All, anew.windows.All)},
		{"removals by run", sameItems(now.removalsByRun.All, anew.removalsByRun.All)},
		{"usage", sameItems(now.usage.All, anew.usage.All)},
		{"histories that ended well", sameItems(now.evictionQueues[endedWell].All, anew.evictionQueues[endedWell].All)},
		{"histories that ended badly", sameItems(now.evictionQueues[endedBadly].All, anew.evictionQueues[endedBadly].All)},
		{"holds counted", now.holdCount == anew.holdCount},
		{"holds stored", len(slices.Collect(now.holdStore.All)) == anew.holdCount},
		{"replies counted", now.replyCount == anew.replyCount},
		{"endings counted", now.endingCount == anew.endingCount},
		{"tasks", sameItems(now.tasks.All, anew.tasks.All)},
		{"tasks by stretch", sameItems(now.tasksByStretch.All, anew.tasksByStretch.All)},
		{"tasks by session", sameItems(now.tasksBySession.All, anew.tasksBySession.All)},
		{"long history", now.spans.Hash() == anew.spans.Hash()},
		{"hash", now.hash == anew.hash},
	} {
		if !x.same {
			c.fail("%s: not what the records say", x.what)
		}
	}
}

func sameItems[T comparable](a, b iter.Seq[T]) bool {
	return slices.Equal(slices.Collect(a), slices.Collect(b))
}

// sameHolds compares hashes, because each reading of a packed hold makes a new one.
func sameHolds(a, b iter.Seq[*Hold]) bool {
	return slices.EqualFunc(slices.Collect(a), slices.Collect(b), func(a, b *Hold) bool { return a.sum == b.sum })
}
