package gate

// An operator can take a request out of the queue (rule 9). A caller with a seq learns that from its stored
// answer. A caller without one may be between two polls, and its next copy of the acquire would queue again.
// So the table remembers such a request, outside the queue, until a copy comes or the TTL of its session is
// over. A node that has told a caller sends a copy with Resume, so that the run can ask again at once.

// remove takes a request out of the queue because an operator says so.
func (t *Table) remove(op *Break) Result {
	r := t.request(op.Request)
	if r == nil || !r.names(op.Name) {
		return Result{Code: NotHeld, Missing: []Name{op.Name}}
	}
	if r.Any > 0 && t.has(poolRemovalNeedsAllNames) && t.unbreakable(t.caller.User, r.Wants) != nil {
		return Result{Code: Forbidden, Request: r.Number}
	}
	t.note(Note{Kind: "request_removed", Request: r, Reason: op.Reason})
	removed := *r
	removed.RemovedBy = &Breaker{Reason: op.Reason, Caller: t.caller, Client: op.Client}
	t.takeOut(r, &removed, removed.RemovedBy)
	t.endIfIdle(r.Session)
	return Result{Code: Broken, Run: r.Run, Session: r.Session, Grants: []Grant{{Name: op.Name}}}
}

// takeOut ends r, and tells its callers what its copy, removed, says about the cause. operator may be nil.
func (t *Table) takeOut(r, removed *Request, operator *Breaker) {
	t.budget.chargeRequest(r)
	t.dequeue(r, operator)
	result, session := t.removedResult(removed), t.session(r.Session)
	remembers := len(r.Joins) == 0 && session != nil && t.has(removalsAreRemembered)
	if remembers {
		result.Request, removed.Wait = r.Number, session.TTL
	}
	t.settle(r, result, result)
	if remembers {
		t.rememberRemoval(removed)
	}
}

func (t *Table) removedResult(r *Request) Result {
	if r.Replaced {
		return Result{Code: Superseded, Run: r.Run, SupersededBy: r.Run, Removed: true}
	}
	return Result{
		Code: Occupied, Run: r.Run, Session: r.Session, Limit: r.Limit, Waited: t.since(r.At),
		Withdrawn: true, Removed: true, Reason: r.RemovedBy.Reason,
	}
}

// rememberRemoval keeps a removed request for the time in its Wait.
func (t *Table) rememberRemoval(r *Request) {
	if older, found := t.removalsByRun.Get(r.Owner()); found {
		t.forgetRemoval(older)
	}
	if t.removals.Len() >= MaxRemovals {
		t.forgetRemoval(first(1, t.removals.All)[0])
	}
	t.putRemoval(r)
	t.timer(RequestWait, r.Number, r.Wait)
}

// tellRemoval answers a copy of the acquire of a removed request, once. found is false for other acquires.
func (t *Table) tellRemoval(cmd *Command, op *Acquire, asked *Request) (result Result, found bool) {
	if t.removals.Len() == 0 || cmd.Seq != 0 || op.Wait == 0 {
		return Result{}, false
	}
	r, found := t.removalsByRun.Get(asked.Owner())
	if !found || !t.mayJoin(asked, r) || op.TTL == 0 && cmd.Session != r.Session ||
		op.Resume != 0 && op.Resume != r.Number {
		return Result{}, false
	}
	t.forgetRemoval(r)
	return t.removedResult(r), true
}

func (t *Table) forgetRemoval(r *Request) {
	t.dropRemoval(r)
	t.timer(RequestWait, r.Number, 0)
}

func (s *state) putRemoval(r *Request) {
	s.removals.Set(r.Number, r)
	s.removalsByRun.Set(r.Owner(), r)
	s.hash += hashRequest(r)
}

func (s *state) dropRemoval(r *Request) {
	s.removals.Delete(r.Number)
	s.removalsByRun.Delete(r.Owner())
	s.hash -= hashRequest(r)
}
