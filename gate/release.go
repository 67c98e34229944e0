package gate

import (
	"iter"
	"time"
)

// release ends the run's holds on all names of op, or none. It also withdraws the run's
// waiting request if that names any of it (rule 9).
func (t *Table) release(session SessionID, op *Release) Result {
	result, withdrawn := t.releasable(t.caller.User, op)
	if result.Code != Released {
		return result
	}
	for _, g := range op.Gives {
		if h := t.liveHoldOf(Owner{t.caller.User, op.Run}, g.Name); h != nil && !op.Withdraw {
			t.endHold(h, EndReleased, 0, nil, t.loser(h, session))
		}
	}
	if withdrawn != nil {
		t.leave(withdrawn, Occupied, true)
	}
	return result
}

// releasable returns the answer to a release, and the request that it withdraws, or nil.
func (s *state) releasable(user User, op *Release) (result Result, withdrawn *Request) {
	run := Owner{user, op.Run}
	request := s.liveRequestOf(run)
	result = Result{Code: Released, Run: op.Run, Grants: make([]Grant, 0, len(op.Gives))}
	for _, g := range op.Gives {
		h := s.liveHoldOf(run, g.Name)
		waits := request != nil && request.names(g.Name)
		if waits {
			withdrawn = request
		}
		switch {
		case h != nil && !op.Withdraw && (g.Token == 0 || g.Token == h.Token):
			result.Grants = append(result.Grants, grantOf(h))
		case waits && (op.Withdraw || h == nil && g.Token == 0):
			result.Grants = append(result.Grants, Grant{Name: g.Name})
		default:
			result.Missing = append(result.Missing, g.Name)
		}
	}
	if result.Missing != nil {
		return Result{Code: NotHeld, Run: op.Run, Missing: result.Missing}, nil
	}
	return result, withdrawn
}

// releaseRun ends the run's holds and withdraws its request. A run with more holds than
// one command may end has the rest for the next one.
func (t *Table) releaseRun(op *ReleaseRun) Result {
	run := Owner{t.caller.User, op.Run}
	result := Result{Code: RunReleased, Run: op.Run}
	for _, h := range t.firstHolds(t.holdsOf(run)) {
		if t.isDisowned(h.Session) {
			t.expireHold(h) // passing over it would be work without a bound
			continue
		}
		t.endHold(h, EndReleased, 0, nil, t.loser(h, SessionID{}))
		result.Count++
	}
	result.More = t.holdsAny(run)
	if r := t.liveRequestOf(run); r != nil && !result.More {
		t.leave(r, Occupied, true)
	}
	return result
}

// firstHolds returns as many holds as one command may end. It counts them as steps.
func (t *Table) firstHolds(holds iter.Seq[*Hold]) []*Hold {
	list := first(t.part(), holds)
	t.steps -= len(list)
	return list
}

// downgrade weakens a hold, which keeps its token.
func (t *Table) downgrade(op *Downgrade) Result {
	h := t.liveHoldOf(Owner{t.caller.User, op.Run}, op.Name)
	if h == nil || op.Token != 0 && op.Token != h.Token {
		return Result{Code: NotHeld, Run: op.Run, Missing: []Name{op.Name}}
	}
	weaker := *h
	if !op.KeepMode {
		weaker.Mode = op.Mode
	}
	if !op.KeepScope {
		weaker.Scope = op.Scope
	}
	if h.join(weaker.strength()) != h.strength() || op.Name.Kind == Key {
		return Result{Code: NotWeaker, Run: op.Run}
	}
	if weaker != *h {
		t.freeHold(h)
		t.dropHold(h)
		t.putHold(&weaker)
		e := eventOf(EventAcquired, &weaker, h.Reason)
		e.FormerScope = h.Scope
		t.event(e)
	}
	grant := grantOf(&weaker)
	grant.Previous = t.previous(op.Name)
	return Result{Code: Downgraded, Run: op.Run, Session: h.Session, At: h.At, Grants: []Grant{grant}}
}

// breakHold ends a hold if it still has the token that the operator saw.
func (t *Table) breakHold(op *Break) Result {
	if !t.policy.MayBreak(t.caller.User, op.Name) {
		return Result{Code: Forbidden, Missing: []Name{op.Name}}
	}
	if op.Request != 0 {
		return t.remove(op)
	}
	found := t.holdWith(op.Name, op.Token)
	// A mere lock delay stays: a break that is sent twice would end the one that it has left.
	if found == nil || found.isClosed() && found.Window == nil {
		return Result{Code: NotHeld, Missing: []Name{op.Name}}
	}
	by := &Breaker{Reason: op.Reason, Caller: t.caller, Client: op.Client}
	if found.isClosed() {
		return t.breakWindow(found, by)
	}
	t.endHold(found, EndBroken, t.lockDelayOf(found), by, found.Session)
	return Result{Code: Broken, Run: found.Run, Session: found.Session, Grants: []Grant{grantOf(found)}}
}

var endEvents = [...]EventKind{
	EndReleased: EventReleased, EndClosed: EventReleased, EndExpired: EventExpired, EndBroken: EventBroken,
}

// loser returns the hold's session if a release that does not name it takes the hold away.
// The client that keeps the session alive must learn of that. It cannot lose what it gives
// back itself, nor a private session, which ends with its last hold.
func (t *Table) loser(h *Hold, released SessionID) SessionID {
	if x := t.session(h.Session); x == nil || x.Private || x.ID == released {
		return SessionID{}
	}
	return h.Session
}

// endHold ends a hold; by is nil unless it is broken. loser is the session from which it was
// taken, if any. delay is zero unless the hold ends badly (rule 10).
func (t *Table) endHold(h *Hold, end End, delay time.Duration, by *Breaker, loser SessionID) {
	t.freeHold(h)
	t.dropHold(h)
	reason := ""
	if by != nil {
		reason = by.Reason
	}
	t.lossEvent(endEvents[end], h, reason, loser)
	t.remember(h, end, by)
	t.leaveClosed(h, end, delay)
	t.endIfIdle(h.Session)
}
