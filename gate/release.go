package gate

import (
	"cmp"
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
	for _, g := range result.Grants {
		if h := t.liveHoldOf(Owner{t.caller.User, op.Run}, g.Name); h != nil && h.Token == g.Token {
			keep := t.keepAfterRelease(h, op, session)
			t.endHold(h, holdEnd{
				end: EndReleased, release: op, failure: op.Failure, keep: keep, loser: t.loser(h, session),
			})
			result.Kept = result.Kept || keep != nil
		}
	}
	if withdrawn != nil {
		t.leave(withdrawn, Occupied, true)
	}
	if op.Close {
		if x := t.session(session); x != nil && t.idle(session.Number) {
			t.closeIdle(x)
		}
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
		t.endHold(h, holdEnd{end: EndReleased, loser: t.loser(h, SessionID{})})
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
	quota := t.budget.newQuota()
	list := first(quota.mostRecords(), holds)
	t.budget.chargeEndedHolds(list)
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
		t.archiveDowngrade(h)
	}
	if r := t.requestOf(h.Owner()); r != nil && h.isTreeLock() && !weaker.isTreeLock() && t.has(queueFollowsTreeLocks) {
		t.lineUpAgain(r) // a hotfix for the reference itself must wait for the hold now
	}
	return Result{Code: Downgraded, Run: op.Run, Session: h.Session, At: h.At, Grants: []Grant{t.grantWithPast(&weaker)}}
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
	if op.Lift {
		return t.lift(found, by)
	}
	if found.isClosed() {
		return t.breakWindow(found, by)
	}
	t.endHold(found, holdEnd{end: EndBroken, delay: t.lockDelayOf(found), by: by, loser: found.Session})
	return Result{Code: Broken, Run: found.Run, Session: found.Session, Grants: []Grant{grantOf(found)}}
}

// lift releases a persistent hold in the place of its run. No job runs under it that could be harmed.
func (t *Table) lift(h *Hold, by *Breaker) Result {
	if !h.isPersistent() {
		return Result{Code: NotHeld, Missing: []Name{h.Name}}
	}
	t.endHold(h, holdEnd{end: EndReleased, by: by})
	return Result{Code: Broken, Run: h.Run, Grants: []Grant{grantOf(h)}}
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

// holdEnd says how a hold ends.
type holdEnd struct {
	end End
	// release is nil unless a Release ends the hold.
	release *Release
	// delay is zero unless the hold ends badly (rule 10).
	delay time.Duration
	// by is nil unless the hold is broken or lifted.
	by *Breaker
	// loser is the session from which the hold was taken, if any.
	loser   SessionID
	failure string
	// keep is nil unless the run gets a persistent hold in its place.
	keep *Keep
}

func (t *Table) endHold(h *Hold, how holdEnd) {
	isUnfinished := how.end == EndClosed || how.release != nil && how.release.Unfinished
	if u := t.unrepairedOf(h); u != nil && isUnfinished { // the next retry must still be told
		how.failure = cmp.Or(how.failure, u.Failure)
	}
	verdict := t.verdictOf(h, &how)
	t.freeHold(h)
	t.dropHold(h)
	e := eventOf(endEvents[how.end], h, "")
	e.Since = h.At
	if how.by != nil {
		e.Reason = how.by.Reason
	}
	isLifted := how.by != nil && how.end == EndReleased
	t.lossEvent(t.with(e, Details{Failure: how.failure, Lifted: isLifted}), how.loser)
	t.remember(&Ending{Hold: h, End: how.end, By: how.by, Failure: how.failure}, verdict)
	t.track(h.Name, verdict, how.failure)
	h = t.withEarnedWindow(h, verdict)
	if how.keep != nil {
		t.keep(h, how.keep, how.delay)
	} else {
		t.leaveClosed(h, how.end, how.delay)
	}
	t.endIfIdle(h.Session)
}
