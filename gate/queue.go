package gate

import (
	"slices"
	"time"
)

// enqueue puts an acquire that cannot be granted into the queue, or joins the
// request that it is a copy of.
func (t *Table) enqueue(cmd *Command, op *Acquire, r *Request, c claim) Result {
	if cmd.Seq != 0 && t.repliesOf(cmd.Session.Number) >= MaxReplies {
		return Result{Code: Overloaded, Run: r.Run}
	}
	var overtaken *Request
	switch waiting := t.requestOf(r.Owner()); {
	case waiting == nil:
	case t.mayJoin(r, waiting):
		return t.rejoin(cmd, op, waiting)
	case t.isDisowned(waiting.Session):
		t.expireRequest(waiting)
	case r.hasThrough() && t.wouldReplace(r, waiting):
		overtaken = waiting
	default:
		return Result{Code: AlreadyWaiting, Run: r.Run, Request: waiting.Number}
	}
	if t.tooManyRequests(r.Wants, cmd.account()) || t.tooManyHolds(r.needs(), cmd.account()) {
		return Result{Code: Overloaded, Run: r.Run}
	}
	p, undecided := t.placingOf(c, t.budget.searchFor(r))
	switch {
	case p.cycle != nil:
		cycle, hidden := p.cycleRuns()
		return Result{Code: Deadlock, Run: r.Run, Cycle: cycle, Hidden: hidden}
	case undecided:
		return t.tooCostly(r)
	}
	if ok := t.enterSession(op, r); !ok {
		return Result{Code: Overloaded, Run: r.Run}
	}
	if op.WaitTTL > 0 {
		t.restart(t.session(r.Session), op.WaitTTL)
	}
	if overtaken != nil {
		t.replaceRequest(overtaken, r)
	}
	t.number(r, cmd)
	if r.canBeParked() && t.hasShortlist(r) {
		c = t.serviceClaim(r)
		t.budget.search.chargeSelection(c.Request)
	}
	r.Parked, _ = t.mustPark(c)
	t.lineUp(r, p)
	return t.beginWaiting(r)
}

// number records when a new request has come, and the command that waits for it.
func (t *Table) number(r *Request, cmd *Command) {
	r.Number, r.At = t.nextNumber(), t.now
	if r.canBeParked() && t.has(laterBookingsStayInService) {
		r.NextToken = t.counters.Token + 1
	}
	if cmd.Seq != 0 {
		r.Joins = []Join{{cmd.Session.Number, cmd.Seq}}
	}
}

// beginWaiting puts a new request, which has its number and its place, into the table.
func (t *Table) beginWaiting(r *Request) Result {
	t.supersede(r)
	t.putRequest(r)
	t.requestEvent(EventQueued, r)
	t.timer(RequestWait, r.Number, r.Wait)
	return t.queuedResult(r)
}

// shortened cuts the middle out of a cycle of more than MaxListed runs.
func shortened(cycle []string) []string {
	if len(cycle) <= MaxListed {
		return cycle
	}
	return slices.Concat(cycle[:MaxListed/2], cycle[len(cycle)-MaxListed/2:])
}

func (t *Table) nextNumber() uint64 {
	t.counters.Number++
	return t.counters.Number
}

// rejoin answers a copy of the acquire that queued the request. A copy from another
// live session moves the request to that session.
func (t *Table) rejoin(cmd *Command, op *Acquire, old *Request) Result {
	if len(old.Joins) >= MaxJoins && cmd.Seq != 0 {
		return Result{Code: Overloaded, Run: op.Run}
	}
	r := *old
	r.Caller = t.callerAfter(old, cmd)
	if !cmd.Session.IsZero() {
		r.Session = cmd.Session
	}
	if x := t.session(old.Session); op.TTL > 0 && (x == nil || !x.Private) {
		entered := Request{Caller: r.Caller, Run: r.Run, Wants: op.Wants}
		if ok := t.enterSession(op, &entered); !ok {
			return Result{Code: Overloaded, Run: op.Run}
		}
		r.Session = entered.Session
	}
	if cmd.Seq != 0 {
		r.Joins = append(slices.Clone(old.Joins), Join{cmd.Session.Number, cmd.Seq})
	}
	if r.Session != old.Session || r.Caller != old.Caller || cmd.Seq != 0 {
		t.dropRequest(old)
		t.putRequest(&r)
		t.endIfIdle(old.Session)
	}
	if r.Session != old.Session {
		t.note(Note{Kind: "request_moved", Request: &r})
		t.noteRun(r.Owner())
	}
	if x, _ := t.sessions.Get(r.Session.Number); x.Private {
		t.restart(x, op.WaitTTL)
	}
	return t.queuedResult(&r)
}

// joinAndGrant answers a copy of the acquire that queued the request, if the copy need not wait (rule 6).
// If the copy took the names for itself, the request would be granted next. That would move the holds
// to the request's session, and revoke the fencing tokens that the copy has just got.
func (t *Table) joinAndGrant(cmd *Command, op *Acquire, repeat, waiting *Request, wants []Want) Result {
	if result := t.rejoin(cmd, op, waiting); result.Code != Queued {
		return result
	}
	return t.grantRequest(t.nestLike(t.request(waiting.Number), repeat), wants)
}

func (t *Table) queuedResult(r *Request) Result {
	result := Result{
		Code: Queued, Run: r.Run, Session: r.Session, At: r.At, Limit: r.Limit,
		Request: r.Number, Wait: r.Wait, Waited: t.since(r.At), SameRun: r.Deferred,
	}
	result.Position, result.Waiting = t.place(r)
	return result
}

// since is how long ago a wall time was, for display.
func (t *Table) since(at Wall) time.Duration {
	return max(0, time.Duration(t.now-at)*time.Millisecond)
}

// grantRequest ends a request by the grant of wants, which are all or some of its own, and returns its result.
// It refuses the request instead if its build has become outdated while it waited, or if it has become a duplicate.
func (t *Table) grantRequest(r *Request, wants []Want) Result {
	if t.builds.isOutdated(r) {
		return t.refuseWaiting(r, t.builds.refusal(r))
	}
	if t.takesFromElsewhere(r, wants) {
		t.dequeue(r, nil) // first, so that the refusal does not count r as waiting
		return t.refuseDequeued(r, t.refuseDuplicate(t.senderIn(r.Session), r))
	}
	t.dropRequest(r)
	t.noteRun(r.Owner())
	t.caller, t.byClient = r.Caller, true
	for _, w := range r.Wants {
		switch {
		case !slices.Contains(wants, w): // a name of a pool that was not chosen, or the base of a selector
			t.freeWant(r, w)
			t.wantEvent(EventLeft, r, w)
		case t.firstRival(r.Owner(), r.Limit, w.Name) != nil, w.Mode == Shared && t.hasSelectors():
			t.free(Want{Name: w.Name}) // there may be room for the next
		}
		joined := t.joined(r.Owner(), w)
		isPassable := joined.Scope == Tree || t.has(hotfixPassesIdleHolds)
		if isPassable && r.Persistent && t.has(queueFollowsTreeLocks) {
			t.free(joined) // a hotfix passes the hold, but did not pass the request
		}
	}
	result := t.grant(t.claimOf(r.narrowed(wants)))
	t.caller, t.byClient = Caller{}, false
	if x := t.session(r.Session); x != nil && x.Private {
		t.restart(x, 0)
		t.out.Timers[len(t.out.Timers)-1].First = x.WaitTTL // its node may be gone
	}
	result.Waited = t.since(r.At)
	t.settle(r, result, result)
	return result
}

// refuseWaiting ends a waiting request with that refusal, and returns it.
func (t *Table) refuseWaiting(r *Request, refusal Result) Result {
	t.dequeue(r, nil)
	return t.refuseDequeued(r, refusal)
}

func (t *Table) refuseDequeued(r *Request, refusal Result) Result {
	t.settle(r, refusal, refusal)
	t.endIfIdle(r.Session)
	return refusal
}

// leave ends a request without a grant: code is Occupied when its wait is over or
// its names were released (withdrawn), SessionNotFound when its session ended.
// Commands of other, living sessions that joined it are then told that it was
// withdrawn.
func (t *Table) leave(r *Request, code Code, withdrawn bool) {
	t.dequeue(r, nil)
	if code == SessionNotFound && len(r.Joins) == 0 {
		t.settle(r, Result{Code: code, Run: r.Run, Session: r.Session, Waited: t.since(r.At)}, Result{})
		return
	}
	var result Result
	switch {
	case r.Deferred:
		result = t.refuseDuplicate(t.senderIn(r.Session), r)
	case r.isUnresolved() && (withdrawn || code == SessionNotFound):
		// Hundreds may give up in one entry, and none cares who was in the way.
		result = t.occupied(t.waitingClaim(r.narrowed(nil), nil))
	default:
		result = t.occupied(t.waitingClaim(r, nil))
	}
	result.Session, result.Waited = r.Session, t.since(r.At)
	result.Withdrawn = withdrawn || code == SessionNotFound
	answer := result
	if code == SessionNotFound {
		answer = Result{Code: code, Run: r.Run, Session: r.Session, Waited: result.Waited}
	}
	t.settle(r, answer, result)
	t.endIfIdle(r.Session)
}

// dequeue takes a request out of the queue without a grant. by is nil unless an operator removes it.
func (t *Table) dequeue(r *Request, by *Breaker) {
	t.archiveWait(r, by)
	t.freeWants(r)
	t.noteRun(r.Owner())
	t.dropRequest(r)
	t.requestEvent(EventLeft, r)
}

// settle answers the callers who wait for a request that ended, and stores the
// reply of the commands that joined it.
func (t *Table) settle(r *Request, answer, reply Result) {
	t.timer(RequestWait, r.Number, 0)
	t.out.EndedRequests = append(t.out.EndedRequests, EndedRequest{r.Number, answer})
	for _, j := range r.Joins {
		t.settleReply(j, r.Number, &reply)
	}
}
