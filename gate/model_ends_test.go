package gate_test

import (
	"cmp"
	"slices"

	"lockd/gate"
)

// release ends the holds on all of the names or none, and withdraws the run's request
// if it wants one of them.
func (m *model) release(session gate.SessionID, op *gate.Release) gate.Result {
	own, waits := m.waiting(op.Run)
	withdraw := false
	var missing []gate.Name
	var given []gate.Hold
	result := gate.Result{Code: gate.Released, Run: op.Run}
	for _, give := range op.Gives {
		h, has := m.held(op.Run, give.Name)
		wanted := waits && slices.ContainsFunc(own.Wants, func(w gate.Want) bool { return w.Name == give.Name })
		if op.Withdraw {
			has, give.Token = false, 0
		}
		switch {
		case has && (give.Token == 0 || give.Token == h.Token):
			given = append(given, h)
			withdraw = withdraw || wanted
			result.Grants = append(result.Grants, grantOf(h))
		case !has && wanted && give.Token == 0:
			withdraw = true
			result.Grants = append(result.Grants, gate.Grant{Name: give.Name})
		default:
			missing = append(missing, give.Name)
		}
	}
	if len(missing) > 0 {
		return gate.Result{Code: gate.NotHeld, Run: op.Run, Missing: missing}
	}
	for i, h := range given {
		if slices.ContainsFunc(given[:i], func(x gate.Hold) bool { return x.Token == h.Token }) {
			continue // named twice
		}
		m.takeAway(h, session)
		m.failure = op.Failure
		bySession := !session.IsZero() && session == h.Session
		m.keep = m.keepOf(h, op.Failure, !op.NoKeep, bySession, op.Failure == "" && !op.Unfinished)
		m.verdict = m.verdictOf(h, op, session)
		if u := unrepaired(h); u != nil && op.Unfinished && op.Failure == "" {
			m.failure = u.Failure
		}
		result.Kept = result.Kept || m.keep != nil
		m.endHold(h, gate.EndReleased, nil)
	}
	if withdraw {
		m.withdraw(own)
	}
	if s := m.session(session); op.Close && s != nil && !m.used(session) {
		m.endSession(*s, gate.EndClosed)
	}
	return result
}

// releaseRun gives the holds back in the order of their names.
func (m *model) releaseRun(run string) gate.Result {
	result := gate.Result{Code: gate.RunReleased, Run: run}
	for _, h := range slices.SortedFunc(slices.Values(m.holds), byName) {
		if h.Run == run {
			m.takeAway(h, gate.SessionID{})
			m.endHold(h, gate.EndReleased, nil)
			result.Count++
		}
	}
	if own, waits := m.waiting(run); waits {
		m.withdraw(own)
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
		h.Mode, h.Scope = mode, scope
		m.putHold(h)
		m.event(gate.Event{
			Kind: gate.EventAcquired, Name: h.Name, Run: h.Run, Session: h.Session,
			Mode: h.Mode, Scope: h.Scope, Token: h.Token, Request: h.Request, Reason: h.Reason,
		})
	}
	if own, waits := m.waiting(h.Run); waits && wasTreeLock && !isTreeLock(h) {
		m.lineUpAgain(own, own)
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
		m.endHold(h, map[bool]gate.End{false: gate.EndBroken, true: gate.EndReleased}[op.Lift],
			&gate.Breaker{Reason: op.Reason, Client: op.Client})
		if h.Run == "" {
			h.Run = h.Window.Run
			window := spanOfHold(h)
			window.Kind, window.Token = gate.SpanKept, 0
			m.archive(gate.EndBroken, "", window)
			m.counters.Ending++ // in the list of breaks
		}
		return gate.Result{
			Code: gate.Broken, Run: h.Run, Session: h.Session,
			Grants: []gate.Grant{grantOf(h)},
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
	m.track(h.Name, failure)
	if h.UntilSuccess && !h.Session.IsZero() && m.verdict != gate.Succeeded {
		h.Window = nil
	}
	m.verdict = 0
	if bad(end) {
		h.Delay = s.LockDelay
	}
	if keep != nil {
		m.keepOn(h, keep)
		return
	}
	if end == gate.EndBroken || h.HoldFor > 0 {
		h.Window = nil
	}
	if (h.Delay > 0 || h.Window != nil) && (h.Mode == gate.Exclusive || h.Limit > 0) {
		h.Run, h.Session, h.Ended, h.Request, h.Unrepaired = "", gate.SessionID{}, end, 0, nil
		m.putHold(h)
		m.timer(gate.LockDelay, h.Token, h.Delay)
	}
}

// withdraw ends a request whose names were released.
func (m *model) withdraw(r gate.Request) {
	over := m.over(r, m.leave(r))
	if over.Withdrawn = true; selects(r) {
		over.Conflicts = nil
	}
	m.answer(r, over, nil)
}

// over is the late answer of a request that was not granted.
func (m *model) over(r gate.Request, ahead []gate.Request) gate.Result {
	result := m.occupied(m.asked(r), ahead)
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
	ahead := slices.Clone(m.ahead(r))
	m.requests = slices.DeleteFunc(m.requests, func(x gate.Request) bool { return x.Number == r.Number })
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
	byNumber := func(a, b gate.Request) int { return cmp.Compare(a.Number, b.Number) }
	for _, r := range slices.SortedFunc(slices.Values(m.requests), byNumber) {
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
				m.failure = cmp.Or(h.Keep, &gate.Keep{}).Failure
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
			h.Delay = 0
			result.Count++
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
		for _, r := range slices.Clone(m.requests) {
			if r.Number != number {
				continue
			}
			result.Count++
			if m.grantIfItCan(r) {
				continue
			}
			ahead := m.leave(r)
			m.answer(r, m.over(r, ahead), ahead)
		}
	}
	return result
}
