package gate_test

import (
	"cmp"
	"slices"
	"strings"

	"lockd/gate"
)

// maxDeferred is how many deferred requests a run may have (rule 32).
const maxDeferred = 16

// origin is the client of a command, or of a waiting request (rule 32).
type origin struct {
	session gate.SessionID
	id      gate.ClientID
}

func (m *model) senderOf(session gate.SessionID, header gate.ClientID) origin {
	if s := m.session(session); s != nil {
		header = cmp.Or(header, s.ClientID)
	}
	return origin{session: session, id: header}
}

// isElsewhere reports whether the records of a session belong to another client than from.
func (m *model) isElsewhere(id gate.SessionID, from origin) bool {
	s := m.session(id)
	switch {
	case id.IsZero() || id == from.session:
		return false
	case s == nil || s.Private: // only the broken hold of a private session outlasts its session
		return !from.session.IsZero()
	}
	return from.id == 0 || from.id != s.ClientID
}

// claims lists what a request counts as when it is compared with the rest of its run.
func (m *model) claims(r gate.Request) (wants []gate.Want) {
	if selects(r) {
		return []gate.Want{{Name: r.Wants[0].Name, Mode: gate.Exclusive, Scope: gate.Tree}}
	}
	for _, w := range r.Wants {
		wants = append(wants, m.full(r.Run, w, r.Limit))
	}
	return wants
}

func (m *model) clashes(r gate.Request, others ...gate.Want) bool {
	for _, a := range m.claims(r) {
		if slices.ContainsFunc(others, func(b gate.Want) bool { return a.Name == b.Name || conflict(a, b) }) {
			return true
		}
	}
	return false
}

// clashingHolds lists the holds of r's run that are elsewhere for from, and with which r clashes.
func (m *model) clashingHolds(r gate.Request, from origin) []gate.Hold {
	return those(m.holds, func(h gate.Hold) bool {
		isAtWork := h.Run == r.Run && m.isElsewhere(h.Session, from) || m.stopsElsewhere(h, r.Run, from)
		return isAtWork && m.clashes(r, strength(h)) && !m.selectsPast(r, h)
	})
}

// stopsElsewhere reports whether h was broken, and waits for another client of the run to let go (rule 33).
func (m *model) stopsElsewhere(h gate.Hold, run string, from origin) bool {
	job := h.Stopping
	return job != nil && job.Run == run && m.session(job.Session) != nil && !m.isPrivate(job.Session) &&
		m.isElsewhere(job.Session, from)
}

// selectsPast reports whether r has conditions with which it cannot get in the way of a hold in its tree.
func (m *model) selectsPast(r gate.Request, h gate.Hold) bool {
	if !selects(r) || h.Scope == gate.Tree || h.Select == r.Select {
		return false
	}
	matches := slices.ContainsFunc(m.matching(r), func(w gate.Want) bool { return w.Name == h.Name })
	return !matches && !slices.ContainsFunc(m.holds, func(x gate.Hold) bool {
		isBelowBase := strings.HasPrefix(x.Name.Text, r.Wants[0].Name.Text+"/")
		return x.Run == r.Run && isBelowBase && x.Name != h.Name && covers(x.Name, x.Scope, h.Name, gate.Node)
	})
}

// heldAlready returns the holds that r would get as they are, or nil if it needs more.
func (m *model) heldAlready(r gate.Request) (holds []gate.Hold) {
	asked := m.asked(r)
	if len(m.lacking(asked)) > 0 || len(asked.Wants) < needs(r) {
		return nil
	}
	for _, w := range asked.Wants {
		h, _ := m.held(r.Run, w.Name)
		holds = append(holds, h)
	}
	return holds
}

// reenters reports whether r asks for holds that are already where it would put them.
func (m *model) reenters(r gate.Request, a *gate.Acquire) bool {
	holds := m.heldAlready(r)
	return holds != nil && !slices.ContainsFunc(holds, func(h gate.Hold) bool {
		switch {
		case h.IsKept():
			return true
		case a.Persistent:
			return !h.Session.IsZero()
		case a.TTL > 0:
			return h.Session != holds[0].Session || !m.isPrivate(h.Session)
		}
		return h.Session != m.from.session
	})
}

func (m *model) isPrivate(id gate.SessionID) bool {
	s := m.session(id)
	return s != nil && s.Private
}

// belongsElsewhere reports whether h is a hold that a new acquire of from cannot take over.
func (m *model) belongsElsewhere(h gate.Hold, from origin) bool {
	return m.isElsewhere(h.Session, from) && !m.isPrivate(h.Session)
}

// holdsAgainst is clashingHolds without those that r takes over. A deferred request takes none over.
func (m *model) holdsAgainst(r gate.Request, from origin) []gate.Hold {
	return those(m.clashingHolds(r, from), func(h gate.Hold) bool {
		return r.Deferred || h.Stopping != nil || m.belongsElsewhere(h, from)
	})
}

// isDuplicate is rule 32 for the acquire that is being applied.
func (m *model) isDuplicate(r gate.Request, a *gate.Acquire) bool {
	if r.Extend && a.Resume == 0 && m.heldAlready(r) != nil && !isJob(r) {
		return false
	}
	if m.holdsAgainst(r, m.from) != nil {
		return true
	}
	own, waits := m.waiting(r.Run)
	if !waits || !m.isElsewhere(own.Session, m.from) || !m.clashes(r, m.claims(own)...) {
		return false
	}
	replaces := through(r) != nil && !isCopy(r, own) && asksDifferently(r, own)
	return !replaces && !m.reenters(r, a)
}

func (m *model) deferredOf(run string) []gate.Request {
	return those(m.deferred, func(r gate.Request) bool { return r.Run == run })
}

// ownDeferred lists the run's deferred requests that the acquire's client has sent.
func (m *model) ownDeferred(a *gate.Acquire) []gate.Request {
	return those(m.deferredOf(a.Run), func(r gate.Request) bool {
		if m.isPrivate(r.Session) {
			return a.TTL > 0 || r.Session == m.from.session
		}
		return !m.isElsewhere(r.Session, m.from)
	})
}

// duplicate refuses or defers an acquire.
func (m *model) duplicate(r gate.Request, seq uint64, a *gate.Acquire) gate.Result {
	session := m.from.session
	holdsHere := !session.IsZero() && slices.ContainsFunc(m.holds, func(h gate.Hold) bool {
		return h.Run == r.Run && h.Session == session
	})
	if a.Wait == 0 || holdsHere {
		return m.sameRun(r, m.from)
	}
	if own := m.ownDeferred(a); own != nil {
		return gate.Result{Code: gate.AlreadyWaiting, Run: a.Run, Request: own[0].Number}
	}
	r.Deferred = true
	if result, loses := m.beaten(r); loses {
		return result
	}
	if len(m.deferredOf(a.Run)) == maxDeferred {
		return gate.Result{Code: gate.Overloaded, Run: a.Run}
	}
	r.Session = m.sessionFor(session, a)
	if seq != 0 {
		r.Joins = []gate.Join{{Session: session.Number, Seq: seq}}
	}
	m.sayClient(&r)
	m.counters.Number++
	r.Number, r.Place.Turn = m.counters.Number, ordinaryTurns+m.counters.Number
	m.deferred = append(m.deferred, r)
	return m.announce(r)
}

// sameRun refuses a duplicate.
func (m *model) sameRun(r gate.Request, from origin) gate.Result {
	result := gate.Result{Code: gate.Occupied, Run: r.Run, Limit: r.Limit, SameRun: true}
	for _, w := range r.Wants {
		one := r
		one.Wants = []gate.Want{w}
		if holds := m.holdsAgainst(one, from); holds != nil {
			c := gate.Conflict{Name: w.Name, Holders: holds, Waiting: uint32(len(m.queue(w.Name)))}
			result.Conflicts = append(result.Conflicts, c)
		}
	}
	if name := r.Wants[0].Name; result.Conflicts == nil { // only the run's request is in the way
		result.Conflicts = []gate.Conflict{{Name: name, Waiting: uint32(len(m.queue(name)))}}
	}
	return result
}

// admitAll lets the deferred requests enter the queue that can, oldest first.
func (m *model) admitAll() {
	for admitted := true; admitted; {
		admitted = slices.ContainsFunc(slices.Clone(m.deferred), m.admitIfItCan)
	}
}

// admitIfItCan lets a deferred request enter the queue, or refuses it there.
func (m *model) admitIfItCan(r gate.Request) bool {
	from := m.senderOf(r.Session, 0)
	if _, waits := m.waiting(r.Run); waits || m.holdsAgainst(r, from) != nil {
		return false
	}
	limit, fits := m.limitFor(&gate.Acquire{Run: r.Run, Wants: r.Wants, Limit: r.Limit, Attributes: r.Attributes}, from)
	if !fits {
		m.leave(r)
		m.answer(r, gate.Result{Code: gate.LimitMismatch, Run: r.Run, Limit: limit}, nil)
		return true
	}
	queued, numbers := r, m.counters.Number
	queued.Deferred, queued.Limit = false, limit
	asNew := queued // a promotion while it was deferred counts like first, and does not demote a hotfix
	asNew.First, asNew.PromotedBy = r.First || r.PromotedBy != nil, nil
	queued.Place.Turn = m.takeTurn(asNew)
	queued.Parked = m.mustPark(queued)
	if _, cycle := m.placed(queued); cycle != nil {
		m.counters.Number = numbers // a refused request takes no turn
		m.refuseForCycle(r, queued, cycle)
		return true
	}
	m.deferred = slices.DeleteFunc(m.deferred, hasNumber(r.Number))
	m.lineUp(queued)
	return true
}

// withdrawable lists the requests of a run that the release which is being applied may withdraw. others has the
// run's request in the queue if it may not.
func (m *model) withdrawable(run string) (own, others []gate.Request) {
	for _, r := range those(slices.Concat(m.requests, m.deferred), func(r gate.Request) bool { return r.Run == run }) {
		isAnyones := r.Persistent && !r.Deferred && m.from.session.IsZero()
		if isAnyones || !m.isElsewhere(r.Session, m.from) {
			own = append(own, r)
		} else if !r.Deferred {
			others = append(others, r)
		}
	}
	return own, others
}

func hasNumber(number uint64) func(gate.Request) bool {
	return func(r gate.Request) bool { return r.Number == number }
}

func wantsName(name gate.Name) func(gate.Request) bool {
	return func(r gate.Request) bool {
		return slices.ContainsFunc(r.Wants, func(w gate.Want) bool { return w.Name == name })
	}
}

// listed returns all waiting requests as a reader sees them: a deferred one stands where it has arrived.
func (m *model) listed() []gate.Request {
	all := slices.Concat(m.requests, m.deferred)
	slices.SortStableFunc(all, func(a, b gate.Request) int { return cmp.Compare(a.Place.Turn, b.Place.Turn) })
	return all
}

// update replaces the waiting request that has r's number.
func (m *model) update(r gate.Request) {
	for _, list := range [][]gate.Request{m.requests, m.deferred} {
		if i := slices.IndexFunc(list, hasNumber(r.Number)); i >= 0 {
			list[i] = r
		}
	}
}
