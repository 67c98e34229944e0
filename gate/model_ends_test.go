package gate_test

import (
	"cmp"
	"slices"
	"time"

	"lockd/gate"
)

// release ends the holds on all of the names or none, and withdraws the run's requests
// that want one of them.
func (m *model) release(session gate.SessionID, op *gate.Release) gate.Result {
	own, others := m.withdrawable(op.Run)
	namesToken := slices.ContainsFunc(op.Gives, func(g gate.Give) bool { return g.Token != 0 })
	endable := slices.Concat(own, m.retriesGivenUp(op, others))
	var given []gate.Hold
	var withdrawn []gate.Request
	result := gate.Result{Code: gate.Released, Run: op.Run}
	refusal := gate.Result{Code: gate.NotHeld, Run: op.Run}
	for _, give := range op.Gives {
		h, has := m.held(op.Run, give.Name)
		if op.Withdraw {
			has, give.Token = false, 0
		} else {
			m.letGoOf(op.Run, give)
		}
		if has && isKeptFailure(h) && op.Claim == gate.NoClaim && give.Token == 0 { // rule 29
			has = false
		}
		wanting := those(those(endable, wantsName(give.Name)), func(r gate.Request) bool {
			return !namesToken || !r.Deferred || !m.isPrivate(r.Session) || !session.IsZero()
		})
		switch {
		case has && m.wouldEnd(give, h.Token, h.Session):
			given = append(given, h)
			result.Grants = append(result.Grants, grantOf(h))
		case wanting != nil && give.Token == 0:
			result.Grants = append(result.Grants, gate.Grant{Name: give.Name})
		default:
			refusal.Missing = append(refusal.Missing, give.Name)
			isOthers := has || slices.ContainsFunc(others, wantsName(give.Name))
			refusal.SameRun = refusal.SameRun || isOthers && give.Token == 0
		}
		withdrawn = append(withdrawn, wanting...)
	}
	if refusal.Missing != nil {
		return refusal
	}
	result.Verdict = gate.Neither
	for i, h := range given {
		if slices.ContainsFunc(given[:i], func(x gate.Hold) bool { return x.Token == h.Token }) {
			continue // named twice
		}
		m.takeAway(h, session)
		op := outcomeOf(*op, h)
		m.failure, m.unfinished = op.Failure, op.Unfinished
		bySession := !session.IsZero() && session == h.Session
		m.keep = m.keepOf(h, op.Failure, !op.NoKeep, bySession, op.Failure == "" && !op.Unfinished)
		m.verdict = m.verdictOf(h, op, session)
		if m.verdict != 0 {
			result.Verdict = m.verdict
		}
		if u := unrepaired(h); u != nil && op.Unfinished && op.Failure == "" {
			m.failure = u.Failure
		}
		result.Kept = result.Kept || m.keep != nil
		m.endHold(h, gate.EndReleased, nil)
	}
	for _, r := range slices.Concat(others, own) {
		if slices.ContainsFunc(withdrawn, hasNumber(r.Number)) {
			m.withdraw(r)
		}
	}
	if s := m.session(session); op.Close && s != nil && !m.used(session) {
		m.letGoAll(session)
		m.endSession(*s, gate.EndClosed)
	}
	return result
}

// retriesGivenUp returns the requests of other clients that wait for a kept hold whose token op names (rule 32).
func (m *model) retriesGivenUp(op *gate.Release, others []gate.Request) (retries []gate.Request) {
	for _, give := range op.Gives {
		if h, has := m.held(op.Run, give.Name); has && h.IsKept() && give.Token == h.Token && !op.Withdraw {
			retries = append(retries, those(others, wantsName(give.Name))...)
		}
	}
	return retries
}

// wouldEnd reports whether the release that is being applied may end the hold with that token and session.
func (m *model) wouldEnd(give gate.Give, token uint64, session gate.SessionID) bool {
	return give.Token == token || give.Token == 0 && !m.isElsewhere(session, m.from)
}

// releaseRun gives the holds back in the order of their names.
func (m *model) releaseRun(run string) gate.Result {
	result := gate.Result{Code: gate.RunReleased, Run: run}
	own, others := m.withdrawable(run)
	holds := those(slices.SortedFunc(slices.Values(m.holds), byName), func(h gate.Hold) bool { return h.Run == run })
	var elsewhere []gate.Name
	for _, h := range those(holds, func(h gate.Hold) bool { return m.isElsewhere(h.Session, m.from) }) {
		elsewhere = append(elsewhere, h.Name)
	}
	for _, r := range others {
		elsewhere = append(elsewhere, r.Wants[0].Name)
	}
	if elsewhere != nil {
		holds, own = nil, those(own, func(r gate.Request) bool { return r.Deferred })
		if own == nil {
			return gate.Result{Code: gate.NotHeld, Run: run, Missing: elsewhere[:1], SameRun: true}
		}
	} else {
		for _, h := range slices.Clone(m.holds) {
			m.letGoOf(run, gate.Give{Name: h.Name})
		}
	}
	for _, h := range holds {
		m.takeAway(h, gate.SessionID{})
		m.endHold(h, gate.EndReleased, nil)
		result.Count++
	}
	for _, r := range own {
		m.withdraw(r)
	}
	return result
}

func (m *model) downgrade(op *gate.Downgrade) gate.Result {
	h, has := m.held(op.Run, op.Name)
	if !has || op.Token != 0 && op.Token != h.Token {
		return gate.Result{Code: gate.NotHeld, Run: op.Run, Missing: []gate.Name{op.Name}}
	}
	mode, scope := op.Mode, op.Scope
	if op.KeepMode {
		mode = h.Mode
	}
	if op.KeepScope {
		scope = h.Scope
	}
	if h.Mode == gate.Shared && mode == gate.Exclusive || h.Scope == gate.Node && scope == gate.Tree {
		return gate.Result{Code: gate.NotWeaker, Run: op.Run}
	}
	wasTreeLock := isTreeLock(h)
	if h.Mode != mode || h.Scope != scope {
		stronger := spanOfHold(h)
		stronger.Token = 0
		m.archive(gate.EndReplaced, "", stronger)
		_, isDamaged := m.damage[h.Name]
		m.downgraded[h.Token] = isDamaged && m.countsAsWriter(h)
		h.Mode, h.Scope = mode, scope
		m.putHold(h)
		m.event(gate.Event{
			Kind: gate.EventAcquired, Name: h.Name, Run: h.Run, Session: h.Session,
			Mode: h.Mode, Scope: h.Scope, Token: h.Token, Request: h.Request, Reason: h.Reason,
		})
	}
	if own, waits := m.waiting(h.Run); waits && wasTreeLock && !isTreeLock(h) {
		m.lineUpOrRefuse(own)
	}
	return gate.Result{
		Code: gate.Downgraded, Run: op.Run, Session: h.Session, At: h.At,
		Grants: []gate.Grant{m.granted(h)},
	}
}

func (m *model) breakHold(op *gate.Break) gate.Result {
	for _, r := range m.queue(op.Name) {
		if r.Number == op.Request {
			m.remove(r, op)
			return gate.Result{Code: gate.Broken, Run: r.Run, Session: r.Session, Grants: []gate.Grant{{Name: op.Name}}}
		}
	}
	for _, h := range m.holds {
		// A lock delay is not broken: a break sent twice would end the delay
		// that the first one left behind.
		if h.Name != op.Name || h.Token != op.Token || h.Run == "" && h.Window == nil || op.Lift && !isPersistent(h) {
			continue
		}
		if s := m.session(h.Session); s != nil {
			s.Lost++
			m.loser = *s
		}
		if h.Run != "" && !op.Lift && !h.IsKept() {
			m.keep = m.keepOf(h, "it was broken", true, false, false)
		}
		isKept := m.keep != nil
		m.endHold(h, map[bool]gate.End{false: gate.EndBroken, true: gate.EndReleased}[op.Lift],
			&gate.Breaker{Reason: op.Reason, Client: op.Client})
		if h.Stopping != nil {
			waiting := h
			waiting.Window = nil
			m.putHold(waiting)
		}
		if h.Run == "" {
			h.Run = h.Window.Run
			window := spanOfHold(h)
			window.Kind, window.Token = gate.SpanKept, 0
			m.archive(gate.EndBroken, "", window)
			m.counters.Ending++ // in the list of breaks
		}
		return gate.Result{
			Code: gate.Broken, Run: h.Run, Session: h.Session,
			Grants: []gate.Grant{grantOf(h)}, Kept: isKept,
		}
	}
	return gate.Result{Code: gate.NotHeld, Missing: []gate.Name{op.Name}}
}

var endEvents = map[gate.End]gate.EventKind{
	gate.EndReleased: gate.EventReleased, gate.EndClosed: gate.EventReleased,
	gate.EndExpired: gate.EventExpired, gate.EndBroken: gate.EventBroken,
}

// takeAway counts a hold as lost by its session, unless that releases it or is private.
func (m *model) takeAway(h gate.Hold, released gate.SessionID) {
	m.loser = gate.Session{}
	if s := m.session(h.Session); s != nil && !s.Private && s.ID != released {
		s.Lost++
		m.loser = *s
	}
}

// endHold ends a hold, remembers how it ended, and keeps the name closed for the session's lock delay (rule 10).
func (m *model) endHold(h gate.Hold, end gate.End, by *gate.Breaker) {
	var s gate.Session
	if found := m.session(h.Session); found != nil {
		s = *found
	}
	m.removeHold(h)
	ended := gate.Event{
		Kind: endEvents[end], Name: h.Name, Run: h.Run, Session: h.Session, Mode: h.Mode, Scope: h.Scope,
		Token: h.Token, Request: h.Request,
	}
	switch {
	case by != nil:
		ended.Reason = by.Reason
	case h.Run == "":
		ended.Reason = h.Reason
	}
	ended.LostBy, ended.Lost = m.loser.ID, m.loser.Lost
	failure, keep := m.failure, m.keep
	m.loser, m.failure, m.keep = gate.Session{}, "", nil
	m.event(ended)
	if h.Run == "" {
		m.timer(gate.LockDelay, h.Token, 0)
		return
	}
	if end == gate.EndExpired && m.getsVerdict(h) {
		m.verdict = gate.Failed
	}
	m.remember(h, end, by, failure)
	if m.getsVerdict(h) {
		m.track(h.Name, failure)
	}
	if h.UntilSuccess && !h.Session.IsZero() && m.verdict != gate.Succeeded {
		h.Window = nil
	}
	m.verdict, m.unfinished = 0, false
	if bad(end) {
		h.Delay = s.LockDelay
	}
	switch {
	case keep == nil:
		m.block(h, end)
	case end == gate.EndBroken && !h.Session.IsZero():
		m.blockUntilKept(h, *keep)
	default:
		m.keepOn(h, keep)
	}
}

// blockUntilKept is rule 24 for a broken job. The kept hold stands for the lock delay and the window.
func (m *model) blockUntilKept(h gate.Hold, keep gate.Keep) {
	if keep.For > 0 {
		keep.For = max(keep.For, h.Delay, cmp.Or(h.Window, new(gate.Window)).Length)
	}
	h.Keep, h.Delay, h.Window = &keep, 0, nil
	m.block(h, gate.EndBroken)
	m.toKeep[h.Token] = false
}

// keepStopped gives the broken jobs that have let go their kept holds.
func (m *model) keepStopped() {
	var runs []string
	for _, h := range those(m.holds, func(h gate.Hold) bool { return m.toKeep[h.Token] }) {
		delete(m.toKeep, h.Token)
		m.endHold(h, gate.EndReleased, nil)
		h.Run, h.Ended, h.Delay, h.Stopping = h.Stopping.Run, 0, 0, nil
		if _, has := m.held(h.Run, h.Name); has {
			continue
		}
		m.keepOn(h, h.Keep)
		r, waits := m.waiting(h.Run)
		isTooLow := h.Mode == gate.Shared && r.Limit != 0 && (h.Limit == 0 || r.Limit < h.Limit)
		if waits && wantsName(h.Name)(m.asked(r)) && (isTooLow || h.Name.Kind == gate.Key && r.Limit != h.Limit) {
			m.leave(r)
			m.answer(r, gate.Result{Code: gate.LimitMismatch, Run: r.Run, Limit: h.Limit}, nil)
		}
		if !slices.Contains(runs, h.Run) {
			runs = append(runs, h.Run)
		}
	}
	for _, run := range runs {
		if r, waits := m.waiting(run); waits {
			m.lineUpOrRefuse(r)
		}
	}
}

// noteStopped reports whether h is to be kept, and has that done after the command.
func (m *model) noteStopped(h gate.Hold) bool {
	_, isToBeKept := m.toKeep[h.Token]
	if isToBeKept {
		m.toKeep[h.Token] = true
	}
	return isToBeKept
}

// stopWait is how long a break waits for the holder (rule 33).
const stopWait = 10 * time.Second

// block is rules 10, 20 and 33 for a hold that has ended. h.Delay is the lock delay of its session.
func (m *model) block(h gate.Hold, end gate.End) {
	if h.HoldFor > 0 || !isWriter(h) {
		h.Window = nil
	}
	if !isWriter(h) {
		h.Delay = 0
	}
	if end == gate.EndBroken && !h.Session.IsZero() && h.Delay < stopWait {
		h.Stopping = &gate.Stopping{Run: h.Run, Session: h.Session, Token: h.Token, LockDelay: h.Delay}
		h.Delay = stopWait
	}
	if end == gate.EndBroken && h.Window != nil {
		m.counters.Token++
		h.Token = m.counters.Token
	}
	if h.Delay > 0 || h.Window != nil {
		h.Run, h.Session, h.Ended, h.Request, h.Unrepaired = "", gate.SessionID{}, end, 0, nil
		m.putHold(h)
		m.timer(gate.LockDelay, h.Token, h.Delay)
	}
}

// letGoOf is rule 33 for one name of a release.
func (m *model) letGoOf(run string, give gate.Give) {
	for _, h := range m.holdsOn(give.Name) {
		if s := h.Stopping; s != nil && s.Run == run && m.wouldEnd(give, s.Token, s.Session) {
			m.letGo(h)
		}
	}
}

func (m *model) letGoAll(session gate.SessionID) {
	for _, h := range slices.Clone(m.holds) {
		if h.Stopping != nil && h.Stopping.Session == session {
			m.letGo(h)
		}
	}
}

func (m *model) letGo(h gate.Hold) {
	if m.noteStopped(h) {
		return
	}
	h.Delay, h.Stopping = h.Stopping.LockDelay, nil
	m.putHold(h)
	m.timer(gate.LockDelay, h.Token, h.Delay)
	if h.Delay == 0 && h.Window == nil {
		m.endHold(h, gate.EndReleased, nil)
	}
}

// withdraw ends a request whose names were released.
func (m *model) withdraw(r gate.Request) {
	over := m.over(r, m.leave(r))
	if over.Withdrawn = true; selects(r) && !r.Deferred {
		over.Conflicts = nil
	}
	m.answer(r, over, nil)
}

// over is the late answer of a request that was not granted.
func (m *model) over(r gate.Request, ahead []gate.Request) gate.Result {
	result := m.occupied(m.asked(r), ahead)
	if r.Deferred {
		result = m.sameRun(r, m.senderOf(r.Session, 0))
	}
	result.Session, result.Waited = r.Session, m.since(r.At)
	return result
}

// leave takes a request out of the queue, and returns those that were ahead of it.
func (m *model) leave(r gate.Request) []gate.Request {
	m.archive(0, "", spansOfRequest(r)...)
	return m.dequeue(r)
}

// dequeue is leave for a request that may have been granted.
func (m *model) dequeue(r gate.Request) []gate.Request {
	var ahead []gate.Request
	if !r.Deferred {
		ahead = slices.Clone(m.ahead(r))
	}
	m.requests = slices.DeleteFunc(m.requests, hasNumber(r.Number))
	m.deferred = slices.DeleteFunc(m.deferred, hasNumber(r.Number))
	for _, w := range r.Wants {
		m.event(gate.Event{
			Kind: gate.EventLeft, Name: w.Name, Run: r.Run, Session: r.Session,
			Mode: shownMode(w, r.Limit), Scope: w.Scope, Request: r.Number, Reason: r.Reason,
		})
	}
	return ahead
}

// endSession ends a session with its holds and requests; it returns how many
// holds. They end in the order in which they were granted.
func (m *model) endSession(s gate.Session, end gate.End) uint32 {
	for _, r := range m.byArrival() {
		if r.Session == s.ID {
			ahead := m.leave(r)
			m.answer(r, gate.Result{Code: gate.SessionNotFound, Run: r.Run, Session: r.Session, Waited: m.since(r.At)}, ahead)
		}
	}
	n := uint32(0)
	for _, h := range slices.Clone(m.holds) {
		if h.Session == s.ID {
			m.keep = m.keepOf(h, map[gate.End]string{gate.EndExpired: "its session expired"}[end], true, true, false)
			if end == gate.EndClosed && h.Unrepaired != nil {
				m.failure = h.Unrepaired.Failure
			}
			m.endHold(h, end, nil)
			n++
		}
	}
	m.sessions = slices.DeleteFunc(m.sessions, func(x gate.Session) bool { return x.ID == s.ID })
	m.counters.Fence = max(m.counters.Fence, s.ID.Number)
	delete(m.replies, s.ID.Number)
	m.timer(gate.SessionTTL, s.ID.Number, 0)
	kind := gate.EventSessionClosed
	if end == gate.EndExpired {
		kind = gate.EventSessionEnded
	}
	m.event(gate.Event{Kind: kind, Session: s.ID})
	return n
}

// expire ends what the timekeeper of the present term found to be over.
func (m *model) expire(op *gate.Expire) gate.Result {
	result := gate.Result{Code: gate.Expired}
	if op.Term != m.counters.Term {
		return result
	}
	for _, number := range op.Sessions {
		for _, s := range slices.Clone(m.sessions) {
			if s.ID.Number == number && s.Restart <= op.Seen {
				m.letGoAll(s.ID)
				m.endSession(s, gate.EndExpired)
				result.Count++
			}
		}
	}
	for _, token := range op.Windows {
		isOver := func(f gate.FreezeRecord) bool { return f.Window.Token == token }
		result.Count += uint32(len(m.endFreezes(gate.EndExpired, isOver)))
		for _, h := range slices.Clone(m.holds) {
			if h.HoldFor > 0 && h.Window.Token == token {
				m.failure, m.unfinished = cmp.Or(h.Keep, &gate.Keep{}).Failure, true
				if h.Unrepaired != nil {
					m.failure, m.keep = h.Unrepaired.Failure, m.keepOf(h, "", false, false, false)
				}
				m.endHold(h, gate.EndReleased, nil)
				result.Count++
			}
		}
	}
	for _, h := range slices.Clone(m.holds) {
		if h.Delay > 0 && slices.Contains(op.Delays, h.Token) {
			result.Count++
			if m.noteStopped(h) {
				continue
			}
			h.Delay, h.Stopping = 0, nil
		}
		if h.Window != nil && slices.Contains(op.Windows, h.Window.Token) {
			h.Window = nil
			result.Count++
		}
		if m.putHold(h); h.Run == "" && h.Delay == 0 && h.Window == nil {
			m.endHold(h, gate.EndReleased, nil)
		}
	}
	m.settle()
	for _, number := range op.Requests {
		m.removed = slices.DeleteFunc(m.removed, func(r gate.Request) bool { return r.Number == number })
		for _, r := range m.listed() {
			if r.Number != number {
				continue
			}
			result.Count++
			if r.Deferred || !m.grantIfItCan(r) {
				ahead := m.leave(r)
				m.answer(r, m.over(r, ahead), ahead)
			}
			m.admitAll() // the next request of the list may be granted, and admissions come before grants
		}
	}
	return result
}
