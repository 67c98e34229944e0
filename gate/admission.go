package gate

import (
	"cmp"
	"slices"
)

// A deferred request enters the queue when it has ceased to be a duplicate (duplicates.go).

// noteRun notes that something of the run has ended, moved or become weaker, so that a duplicate may be admitted.
func (t *Table) noteRun(run Owner) {
	if t.deferred.Len() > 0 {
		t.woken.runs = append(t.woken.runs, run)
	}
}

// admitAll admits the duplicates of the runs that noteRun has noted, oldest first.
func (t *Table) admitAll() {
	var due []*Request // the oldest is the last
	for len(t.woken.runs)+len(due) > 0 {
		for _, run := range slices.Compact(t.woken.runs) { // a refusal notes its run again
			if r := t.findAdmissible(run); r != nil {
				i, _ := slices.BinarySearchFunc(due, r, func(a, b *Request) int { return cmp.Compare(b.Number, a.Number) })
				due = slices.Insert(due, i, r)
			}
		}
		t.woken.runs = t.woken.runs[:0]
		if last := len(due) - 1; last >= 0 {
			r := due[last]
			due = due[:last]
			if t.nextAdmissible(r.Owner()) == r {
				t.budget.chargeRequest(r)
				t.admit(r)
			}
		}
	}
}

// findAdmissible is nextAdmissible, and charges for it. If that is too costly, it leaves a task and returns nil.
func (t *Table) findAdmissible(run Owner) *Request {
	if t.requestOf(run) != nil {
		return nil
	}
	deferred := t.deferredRequests(run)
	if !t.budget.affordsAdmission(deferred...) {
		t.recheckAllLater()
		return nil
	}
	t.budget.chargeAdmission(deferred...)
	return t.nextAdmissible(run)
}

// admitIfDue is for that task, which goes through the requests one by one, oldest first.
func (t *Table) admitIfDue(r *Request) (isAdmitted bool) {
	if !r.Deferred || t.requestOf(r.Owner()) != nil || !t.has(duplicateLooksAreCharged) {
		return false
	}
	if slices.Contains(t.woken.runs, r.Owner()) { // an older one may have become due since the task passed it
		return false
	}
	t.budget.chargeAdmission(r)
	isAdmitted = t.isAdmissible(r)
	if isAdmitted {
		t.admit(r)
	}
	return isAdmitted
}

func (s *state) isAdmissible(r *Request) bool {
	return !s.isLeftOver(r.Session) && !s.isDuplicate(s.senderIn(r.Session), r)
}

// nextAdmissible returns the oldest deferred request of the run that may enter the queue, or nil.
func (s *state) nextAdmissible(run Owner) *Request {
	if s.requestOf(run) != nil {
		return nil
	}
	for _, r := range s.deferredRequests(run) {
		if s.isAdmissible(r) {
			return r
		}
	}
	return nil
}

// admit puts a deferred request into the queue, at the place that its arrival has given it. It refuses the request
// if a new one would be refused for its limit or for a deadlock.
func (t *Table) admit(deferred *Request) {
	r := *deferred
	r.Deferred = false
	asked := Acquire{Limit: r.Limit, Wants: r.Wants}
	limit, ok := t.limitFor(r.Owner(), &Command{Session: r.Session}, &asked, t.resolve(&r, MaxResources).Wants)
	if !ok {
		t.refuseWaiting(deferred, Result{Code: LimitMismatch, Run: r.Run, Limit: limit})
		return
	}
	r.setLimit(limit)
	if t.ownTurn(t.claimOf(&r).Request) != atTheEnd.Turn { // a selector is a hotfix by the names that match
		r.Place = atTheEnd // it gets a new turn of its class
	}
	c := t.claimOf(&r)
	p, undecided := t.placingOf(c, t.budget.searchFor(&r))
	if p.cycle != nil {
		t.refuseForCycle(deferred, &p)
		return
	}
	t.dropRequest(deferred)
	if undecided { // the end of the queue is ahead of no holder's request
		r.Place = Place{Turn: t.nextNumber()}
	} else {
		t.lineUp(&r, p)
	}
	r.Parked, _ = t.mustPark(c)
	t.putRequest(&r)
	t.woken.requests = append(t.woken.requests, r.Number)
}
