package gate

// goesFirst reports whether the request has asked to go first, or was promoted (rule 23).
func (r *Request) goesFirst() bool { return r.First || r.PromotedBy != nil }

// promote moves a waiting request behind the last that goes first, unless it stands ahead of that.
func (t *Table) promote(op *Promote) Result {
	old := t.request(op.Request)
	switch {
	case !t.policy.MayBreak(t.caller.User, op.Name):
		return Result{Code: Forbidden, Missing: []Name{op.Name}}
	case old == nil || !old.names(op.Name):
		return Result{Code: NotHeld, Missing: []Name{op.Name}}
	case t.unbreakable(t.caller.User, old.Wants) != nil:
		return Result{Code: Forbidden, Request: old.Number}
	}
	r := *old
	if !old.goesFirst() {
		r.PromotedBy = &Breaker{Reason: op.Reason, Caller: t.caller, Client: op.Client}
		t.dropRequest(old)
		if refusal, ok := t.putFirst(&r); !ok {
			t.putRequest(old)
			return refusal
		}
		t.putRequest(&r)
		t.budget.chargeRequest(&r)
		t.woken.requests = append(t.woken.requests, r.Number)
		t.note(Note{Kind: "request_promoted", Request: &r, Reason: op.Reason})
	}
	result := Result{Code: Promoted, Run: r.Run, Request: r.Number}
	result.Position, result.Waiting = t.place(&r)
	return result
}

// putFirst gives a request, which was taken out of the queue, its place among those that go first.
func (t *Table) putFirst(r *Request) (refusal Result, ok bool) {
	turn := nextTurnOf(firstClass)
	if r.Deferred || r.Place.before(frontOf(turn)) { // admit places a deferred request
		return Result{}, true
	}
	r.Place = Place{Turn: turn}
	p, undecided := t.placingOf(t.claimOf(r), t.budget.searchFor(r))
	switch {
	case p.cycle != nil: // the cycle has formed while it waited
		return Result{Code: Deadlock, Run: r.Run, Hidden: true}, false
	case undecided:
		return t.tooCostly(r), false
	}
	t.lineUp(r, p)
	return Result{}, true
}
