package gate

import (
	"cmp"
	"iter"
	"slices"
	"time"
)

// release ends the run's holds on all names of op, or none. It also withdraws the run's
// waiting request if that names any of it (rule 9).
func (t *Table) release(cmd *Command, op *Release) Result {
	session := cmd.Session
	t.letGoOfNames(t.senderOf(cmd), op)
	result, withdrawn := t.releasable(cmd, op)
	if result.Code != Released {
		return result
	}
	if t.has(releasesTellVerdict) {
		result.Verdict = Neither
	}
	for _, g := range result.Grants {
		if h := t.liveHoldOf(Owner{t.caller.User, op.Run}, g.Name); h != nil && h.Token == g.Token {
			outcome := op.forHold(h)
			keep := t.keepAfterRelease(h, &outcome, session)
			verdict := t.endHold(h, holdEnd{
				end: EndReleased, isRelease: true, release: outcome, failure: outcome.Failure, keep: keep,
				loser: t.loser(h, session),
			})
			result.Verdict = result.Verdict.with(verdict)
			result.Kept = result.Kept || keep != nil
		}
	}
	if withdrawn.queued != nil {
		t.leave(withdrawn.queued, Occupied, true)
	}
	t.withdrawAll(withdrawn.deferred)
	if op.Close && t.idle(session.Number) {
		t.letGoOfSession(session) // a private one may have ended already
		if x := t.session(session); x != nil {
			t.closeIdle(x)
		}
	}
	return result
}

// A withdrawal has the requests that a release ends. Both fields may be nil.
type withdrawal struct {
	queued   *Request
	deferred []*Request
}

func (w withdrawal) names(n Name) bool {
	return w.queued != nil && w.queued.names(n) ||
		slices.ContainsFunc(w.deferred, func(r *Request) bool { return r.names(n) })
}

// releasable returns the answer to a release, and the requests that it withdraws.
func (s *state) releasable(cmd *Command, op *Release) (result Result, withdrawn withdrawal) {
	run, from := Owner{cmd.Caller.User, op.Run}, s.senderOf(cmd)
	requests, elsewhere := s.withdrawable(run, from, op)
	result = Result{Code: Released, Run: op.Run, Grants: make([]Grant, 0, len(op.Gives))}
	for _, g := range op.Gives {
		h := s.liveHoldOf(run, g.Name)
		isHoldElsewhere := h != nil && g.Token == 0 && s.isElsewhere(from, h.Session)
		isSpared := h != nil && op.spares(g, h)
		if isHoldElsewhere || isSpared {
			h = nil
		}
		waits := requests.names(g.Name)
		switch {
		case h != nil && !op.Withdraw && (g.Token == 0 || g.Token == h.Token):
			result.Grants = append(result.Grants, grantOf(h))
		case waits && (op.Withdraw || h == nil && g.Token == 0):
			result.Grants = append(result.Grants, Grant{Name: g.Name})
		default:
			result.Missing = append(result.Missing, g.Name)
			wouldEnd := isHoldElsewhere && !op.Withdraw
			wouldWithdraw := elsewhere != nil && elsewhere.names(g.Name) && (op.Withdraw || g.Token == 0)
			result.SameRun = result.SameRun || wouldEnd || wouldWithdraw
		}
	}
	if result.Missing != nil {
		return Result{Code: NotHeld, Run: op.Run, Missing: result.Missing, SameRun: result.SameRun}, withdrawal{}
	}
	return result, requests
}

// withdrawable returns the run's requests for a name of op that from may withdraw. elsewhere is the run's request
// in the queue if that is for such a name, but belongs to another client.
func (s *state) withdrawable(run Owner, from sender, op *Release) (requests withdrawal, elsewhere *Request) {
	isNamed := func(r *Request) bool {
		return r != nil && slices.ContainsFunc(op.Gives, func(g Give) bool { return r.names(g.Name) })
	}
	if r := s.liveRequestOf(run); isNamed(r) {
		if s.mayWithdraw(from, r) || s.givesUpRetry(op, r) {
			requests.queued = r
		} else {
			elsewhere = r
		}
	}
	// A release with a token comes from the holder, and not from a duplicate in a private session.
	hasToken := slices.ContainsFunc(op.Gives, func(g Give) bool { return g.Token != 0 })
	for _, r := range s.deferredOf(run, from, from.session.IsZero() && !hasToken) {
		if isNamed(r) {
			requests.deferred = append(requests.deferred, r)
		}
	}
	return requests, elsewhere
}

// mayWithdraw reports whether from may withdraw r. A request for a persistent hold needs no session for that, as the
// hold would need none for its release.
func (s *state) mayWithdraw(from sender, r *Request) bool {
	return r.Persistent && from.session.IsZero() || !s.isElsewhere(from, r.Session)
}

// givesUpRetry reports whether op names the token of a kept hold for which r waits. A person has then dealt with the
// failure, so the retry must not run. The clean-up of a duplicate knows no token.
func (s *state) givesUpRetry(op *Release, r *Request) bool {
	return !op.Withdraw && slices.ContainsFunc(op.Gives, func(g Give) bool {
		h := s.holdOf(r.Owner(), g.Name)
		return h != nil && h.IsKept() && h.Token == g.Token && r.names(g.Name)
	})
}

// releaseRun ends the run's holds and withdraws its request. A run with more holds than
// one command may end has the rest for the next one.
func (t *Table) releaseRun(from sender, op *ReleaseRun) Result {
	run := Owner{t.caller.User, op.Run}
	result := Result{Code: RunReleased, Run: op.Run}
	holds, own := t.firstHolds(t.holdsOf(run)), t.deferredOf(run, from, from.session.IsZero())
	if name, found := t.firstElsewhere(from, run, max(len(holds), maxRunLooks)); found {
		if own != nil { // a duplicate gives up
			t.withdrawAll(own)
			return result
		}
		return Result{Code: NotHeld, Run: op.Run, Missing: []Name{name}, SameRun: true}
	}
	t.letGoOfRun(from, run)
	for _, h := range holds {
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
	t.withdrawAll(own)
	return result
}

func (t *Table) withdrawAll(requests []*Request) {
	for _, r := range requests {
		t.leave(r, Occupied, true)
	}
}

// firstElsewhere returns the name of the run's first hold that belongs to another client than from, or else the first
// name of the run's request if that does. It looks at no more than most holds.
func (s *state) firstElsewhere(from sender, run Owner, most int) (name Name, found bool) {
	if !s.has(clientsKeepTheirHolds) {
		return Name{}, false
	}
	for _, h := range first(most, s.holdsOf(run)) {
		if s.isElsewhere(from, h.Session) {
			return h.Name, true
		}
	}
	if r := s.requestOf(run); r != nil && !s.mayWithdraw(from, r) {
		return r.Wants[0].Name, true
	}
	return Name{}, false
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
		weaker.HasRepaired = h.isWriter() && t.awaitsRepair(h.Name)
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
	keep := t.keepAfterBreak(found)
	t.endHold(found, holdEnd{end: EndBroken, delay: t.lockDelayOf(found), by: by, loser: found.Session, keep: keep})
	return Result{
		Code: Broken, Run: found.Run, Session: found.Session, Grants: []Grant{grantOf(found)}, Kept: keep != nil,
	}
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
	// release is zero unless isRelease. As a pointer, it would cost each release an allocation.
	release   Release
	isRelease bool
	// delay is zero unless the hold ends badly (rule 10).
	delay time.Duration
	// by is nil unless the hold is broken or lifted.
	by *Breaker
	// loser is the session from which the hold was taken, if any.
	loser   SessionID
	failure string
	// keep is nil unless the run gets a persistent hold in its place.
	keep *Keep
	// isTimedOut says that the hold's HoldFor is over.
	isTimedOut bool
}

func (t *Table) endHold(h *Hold, how holdEnd) Verdict {
	isUnfinished := how.end == EndClosed || how.release.Unfinished
	if u := t.unrepairedOf(h); u != nil && isUnfinished { // the next retry must still be told
		how.failure = cmp.Or(how.failure, u.Failure)
	}
	verdict, isWork := t.verdictOf(h, &how), t.doesWorkOfName(h)
	t.freeHold(h)
	t.dropHold(h)
	e := eventOf(endEvents[how.end], h, "")
	e.Since = h.At
	if how.by != nil {
		e.Reason = how.by.Reason
	}
	isLifted := how.by != nil && how.end == EndReleased
	t.lossEvent(t.with(e, Details{Failure: how.failure, Lifted: isLifted}), how.loser)
	ending := &Ending{Hold: h, End: how.end, By: how.by, Failure: how.failure}
	ending.Unfinished = how.end == EndReleased && (isUnfinished || how.isTimedOut) && t.has(endingsShowUnfinished)
	ending.Overlooked = t.isOverlooked(ending, isUnfinished || how.isTimedOut)
	t.remember(ending, verdict)
	if isWork {
		t.track(h.Name, verdict, how.failure)
	}
	h = t.withEarnedWindow(h, verdict)
	switch {
	case how.keep == nil:
		t.leaveClosed(h, how.end, how.delay)
	case how.end == EndBroken && t.session(h.Session) != nil:
		t.keepWhenStopped(h, how.keep, how.delay)
	default:
		t.keep(h, how.keep, how.delay)
	}
	t.endIfIdle(h.Session)
	return verdict
}
