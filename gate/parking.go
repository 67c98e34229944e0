package gate

import "slices"

// A request for several names of a pool holds none while it waits, but keeps later requests from the free ones
// until it has enough. While too few names are in service it would do so in vain, so it is parked: it keeps its
// place, and is in the way of no other request (rule 21).
//
// A review decides anew whether a request is parked. It is due when a persistent hold, a freeze or a resource changes
// in the request's pool (wakeList.service), and when the request itself is woken (wakeList.requests).

// canBeParked reports whether the request is for several names of a pool. One that needs a single name takes the
// first free one, so it keeps none in vain.
func (r *Request) canBeParked() bool { return r.Any > 1 && !r.Deferred }

// isPersistent reports whether a run has the hold without a session.
func (h *Hold) isPersistent() bool { return h.Session.IsZero() && !h.isClosed() }

// isBooking reports whether the hold ends by itself, and was taken to use the name rather than to repair it.
func (h *Hold) isBooking() bool { return h.HoldFor > 0 && h.Keep == nil && !h.First }

// takesOutOfService reports whether the hold counts for parking the request. A booking that has passed the
// request does not: bookings could otherwise take turns and keep it parked for ever.
func (h *Hold) takesOutOfService(r *Request) bool {
	isLaterBooking := h.isBooking() && r.NextToken != 0 && h.Token >= r.NextToken
	return h.isPersistent() && !isLaterBooking
}

// mustPark reports whether too few names of the claim's pool are in service. looks counts the names and
// holds that it has looked at.
func (s *state) mustPark(c claim) (must bool, looks int) {
	if !c.canBeParked() {
		return false, 0
	}
	inService := 0
	for i := 0; i < len(c.Wants) && inService < c.needs(); i++ {
		isInService, holds := s.isInService(c, i)
		looks += 1 + holds
		if isInService {
			inService++
		}
	}
	return inService < c.needs(), looks
}

// isInService is about the claim's i-th name. holds counts those that it has looked at.
func (s *state) isInService(c claim, i int) (_ bool, holds int) {
	takesOutOfService := func(h *Hold) bool {
		holds++
		return h.takesOutOfService(c.Request)
	}
	name := s.openingOf(c, i, takesOutOfService, maxServiceLooks)
	return name.isOpen && !s.isShut(c, i), holds
}

// noteService notes that a hold begins, changes or ends. If it is persistent, pools may gain or lose a name.
func (t *Table) noteService(h *Hold) {
	if h.isPersistent() && h.Name.Kind == Reference && !t.parkable.isEmpty() {
		t.woken.service = append(t.woken.service, Want{Name: h.Name, Scope: h.Scope})
	}
}

// reviewPools does the reviews that are due. If there are too many, it leaves tasks.
func (t *Table) reviewPools() {
	switch {
	case t.parkable.isEmpty():
	case t.has(reviewsGoByName):
		t.reviewByName()
	default:
		t.reviewByConflict()
	}
}

func (t *Table) reviewByName() {
	woken := t.woken.requests // without those that the reviews append
	for _, w := range slices.Compact(t.woken.service) {
		// Selectors, and pools of trees, are listed above the name.
		for text, ok := parent(w.Name.Text); ok; text, ok = parent(text) {
			t.reviewImmediately(Name{Reference, text}, Node)
		}
		t.reviewImmediately(w.Name, w.Scope)
	}
	for _, number := range woken {
		r := t.request(number)
		if r == nil || !r.canBeParked() {
			continue
		}
		if t.budget.hasSteps() {
			t.review(r)
		} else {
			t.reviewImmediately(r.Wants[0].Name, Node)
		}
	}
}

// reviewImmediately reviews the first requests that are listed at a name, or in its tree. It does so even in an
// entry without steps, because later requests pass a parked one until its review. One task does the rest, however
// often the name changes meanwhile.
func (t *Table) reviewImmediately(n Name, scope Scope) {
	t.budget.beginImmediateReview()
	rest, isDone := t.reviewSome(Stretch{Name: n, Tree: scope == Tree, From: n.Text, Pools: true})
	t.budget.endImmediateReview()

	older, hasOlder := t.tasksByStretch.Get(rest) // it finds the name's task, however far that has got
	switch {
	case isDone && hasOlder:
		t.dropTask(older)
	case isDone:
	case hasOlder: // the requests that it has passed are due again
		t.repeatTask(older)
	default:
		t.addTask(Task{Queue: rest})
	}
}

// goOnReviewing does a part of a task that reviewImmediately has left.
func (t *Table) goOnReviewing(x *Task) {
	rest, isDone := t.reviewSome(x.Queue)
	t.continueTask(rest, isDone, x.Again)
}

// reviewSome reviews the requests of a stretch as far as the budget allows, and returns the rest.
func (t *Table) reviewSome(x Stretch) (rest Stretch, isDone bool) {
	const pageSize = 16 // a review changes the index, so it works on a copy
	for {
		page, hasMore := t.parkable.page(x.From, x.After, pageSize)
		for _, entry := range page {
			if !t.budget.mayReview() {
				return x, false
			}
			t.budget.chargeLook()
			if x.isAtFirstNameOf(entry.Request) { // a request with several names in a tree gets one review
				t.review(entry.Request)
			}
			x.After = entry.Place
		}
		if hasMore {
			continue
		}
		text, found := x.nextName(t.parkable.next)
		if !found {
			return x, true
		}
		x = x.from(text)
	}
}

// review parks a request or brings it back, if that is due.
func (t *Table) review(r *Request) {
	c := t.serviceClaim(r)
	must, looks := t.mustPark(c)
	t.budget.chargeReview(r, c, looks)
	if must == r.Parked {
		return
	}
	t.budget.chargeParking(r)
	t.setParked(r, must)
	t.woken.requests = append(t.woken.requests, r.Number)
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

// reviewByConflict is reviewPools at the levels before reviewsGoByName. It wakes the requests that conflict with
// what has changed, and reviews all that are woken. Its task looks at every request in the table.
func (t *Table) reviewByConflict() {
	wokenBefore := len(t.woken.requests)
	for _, w := range t.woken.service {
		isDone := t.parkable.conflicting(w, func(x queueEntry) bool {
			if w.Scope == Tree && slices.Contains(t.woken.requests[wokenBefore:], x.Number) {
				return true // it has several names in the tree
			}
			if !t.budget.affordsCandidate(x.Request) {
				return false
			}
			t.budget.chargeCandidate(x.Request)
			t.woken.requests = append(t.woken.requests, x.Number)
			return true
		})
		if !isDone {
			t.recheckAllLater()
		}
	}
	for _, number := range t.woken.requests {
		if r := t.request(number); r != nil && r.canBeParked() {
			if must, _ := t.mustPark(t.claimOf(r)); must != r.Parked {
				t.setParked(r, must)
			}
		}
	}
}
