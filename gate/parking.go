package gate

import (
	"slices"
	"strings"
)

// A request for several names of a pool keeps the first free ones until it has enough. While too few are
// in service it would keep them in vain, so it is parked: it is in the way of no other request (rule 21).
// It is reviewed when a persistent hold on one of its names changes, or a hold of its own run.

// isPersistent reports whether a run has the hold without a session.
func (h *Hold) isPersistent() bool { return h.Session.IsZero() && !h.isClosed() }

// isBooking reports whether the hold ends by itself, and was taken to use the name rather than to repair it.
func (h *Hold) isBooking() bool { return h.HoldFor > 0 && h.Keep == nil && !h.First }

// takesOutOfService reports whether the hold counts for parking the request. A booking that has passed the
// request does not: bookings could otherwise take turns and keep it parked for ever.
func (h *Hold) takesOutOfService(r *Request) bool {
	return h.isPersistent() && (!h.isBooking() || r.NextToken == 0 || h.Token < r.NextToken)
}

// mustPark reports whether too few names of the claim's pool are in service. looks counts the names and
// holds that it has looked at.
func (s *state) mustPark(c claim) (must bool, looks int) {
	if c.Any < 2 {
		return false, 0
	}
	inService, counts := 0, func(h *Hold) bool {
		looks++
		return h.takesOutOfService(c.Request)
	}
	for i := 0; i < len(c.Wants) && inService < c.needs(); i++ {
		if looks++; s.openingOf(c, i, counts, MaxListed).isOpen {
			inService++
		}
	}
	return inService < c.needs(), looks
}

// noteService notes that a hold begins, changes or ends. If it is persistent, pools may gain or lose a name.
func (t *Table) noteService(h *Hold) {
	if h.isPersistent() && h.Name.Kind == Reference && !t.pools.isEmpty() {
		t.woken.service = append(t.woken.service, Want{Name: h.Name, Scope: h.Scope})
	}
}

// reviewPools parks the requests that the command has left with too few names, and brings back those
// that have enough again. If there are too many to look at, it leaves tasks.
func (t *Table) reviewPools() {
	switch {
	case t.pools.isEmpty():
		return
	case t.counters.Level() < 3:
		t.reviewAllPools()
		return
	}
	own := t.woken.requests // a review appends to it
	for _, w := range slices.Compact(t.woken.service) {
		for text, ok := parent(w.Name.Text); ok; text, ok = parent(text) {
			t.beginReview(Name{Reference, text}, false)
		}
		t.beginReview(w.Name, w.Scope == Tree)
	}
	for _, number := range own {
		switch r := t.request(number); {
		case r == nil || r.Any < 2:
		case t.steps > 0:
			t.review(r)
		default:
			t.beginReview(r.Wants[0].Name, false)
		}
	}
}

// beginReview reviews the first requests for pools at a name, or in a tree. It does so whatever else the
// entry does, or later requests would pass. One task does the rest, however often the name changes meanwhile.
func (t *Table) beginReview(n Name, tree bool) {
	before := t.steps
	rest, isDone := t.reviewSome(Stretch{Name: n, Tree: tree, From: n.Text, Pools: true}, before-t.reviewSteps)
	t.reviewSteps -= before - t.steps
	switch pending, found := t.tasksByStretch.Get(rest); {
	case isDone && found:
		t.dropTask(pending)
	case found:
		again := *pending
		again.Again = true
		t.dropTask(pending)
		t.putTask(&again)
	case !isDone:
		t.addTask(Task{Queue: rest})
	}
}

// goOnReviewing does a part of a task that beginReview has left.
func (t *Table) goOnReviewing(x *Task) {
	switch rest, isDone := t.reviewSome(x.Queue, 0); {
	case !isDone:
		t.addTask(Task{Queue: rest, Again: x.Again})
	case x.Again:
		rest.From, rest.After = rest.Name.Text, Place{}
		t.addTask(Task{Queue: rest})
	}
}

// reviewSome reviews the requests of a stretch until only spare steps are left, and returns the rest.
func (t *Table) reviewSome(x Stretch, spare int) (rest Stretch, isDone bool) {
	isInStretch := func(w Want) bool {
		return w.Name == x.Name || x.Tree && strings.HasPrefix(w.Name.Text, x.Name.Text+"/")
	}
	for {
		entries, more := t.pools.page(x.From, x.After, looksPerStep)
		for _, e := range entries {
			if t.steps <= spare {
				return x, false
			}
			if t.spendLooks(1); e.Wants[slices.IndexFunc(e.Wants, isInStretch)].Name.Text == x.From { // once in a tree
				t.review(e.Request)
			}
			x.After = e.Place
		}
		if !more && !x.moveToNext(t.pools.next) {
			return x, true
		}
	}
}

// review parks a request or brings it back, if that is due.
func (t *Table) review(r *Request) {
	c := t.claimOf(r)
	must, looks := t.mustPark(c)
	if t.spendLooks(len(r.Wants) + looks + t.ownBelow(c)); must != r.Parked {
		t.steps -= len(r.Wants)
		t.setParked(r, must)
		t.woken.requests = append(t.woken.requests, r.Number)
	}
}

func (t *Table) spendLooks(looks int) {
	t.looks += looks
	t.steps, t.looks = t.steps-t.looks/looksPerStep, t.looks%looksPerStep
}

func (t *Table) setParked(r *Request, isParked bool) {
	changed := *r
	changed.Parked = isParked
	t.dropRequest(r)
	t.putRequest(&changed)
	if isParked {
		t.freeWants(r)
	}
}

// reviewAllPools is reviewPools at level 2, whose task looks at every request in the table.
func (t *Table) reviewAllPools() {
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
	for _, number := range t.woken.requests {
		if r := t.request(number); r != nil && r.Any > 1 {
			if must, _ := t.mustPark(t.claimOf(r)); must != r.Parked {
				t.setParked(r, must)
			}
		}
	}
}
