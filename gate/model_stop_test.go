package gate_test

import (
	"cmp"
	"slices"
	"time"

	"lockd/gate"
)

// The model's turns are numbers that rise along the queue: hotfixes, requests that go first, all others.
const (
	hotfixTurns = iota << 56
	firstTurns
	ordinaryTurns
)

// nextTurn is the turn that a new request would get for itself (rules 23 and 25). In the model, every user
// may break locks.
func (m *model) nextTurn(r gate.Request) uint64 {
	switch {
	case r.PromotedBy == nil && through(r) != nil && isHotfix(m.asked(r)):
		return hotfixTurns + m.counters.Number + 1
	case r.First || r.PromotedBy != nil:
		return firstTurns + m.counters.Number + 1
	}
	return ordinaryTurns + m.counters.Number + 1
}

// takeTurn returns the turn of a request that has just got its number, or was promoted. A turn ahead of
// the ordinary ones takes a number of its own.
func (m *model) takeTurn(r gate.Request) uint64 {
	own, inherited := m.nextTurn(r), m.turnOf(r)
	switch {
	case own >= ordinaryTurns:
		return min(ordinaryTurns+r.Number, inherited)
	case own < inherited:
		m.counters.Number++
	}
	return min(own, inherited)
}

func (m *model) promote(op *gate.Promote) gate.Result {
	i := slices.IndexFunc(m.queue(op.Name), func(r gate.Request) bool { return r.Number == op.Request })
	if i < 0 {
		return gate.Result{Code: gate.NotHeld, Missing: []gate.Name{op.Name}}
	}
	old := m.queue(op.Name)[i]
	r, numbers := old, m.counters.Number
	r.PromotedBy = &gate.Breaker{Reason: op.Reason, Client: op.Client}
	switch {
	case old.First || old.PromotedBy != nil:
	case old.Place.Turn < ordinaryTurns || old.Deferred:
		m.update(r)
	default:
		if r.Place.Turn = m.takeTurn(r); !m.lineUpAgain(old, r) {
			m.counters.Number = numbers
			return gate.Result{Code: gate.Deadlock, Run: r.Run}
		}
	}
	place := m.queued(r.Number)
	return gate.Result{
		Code: gate.Promoted, Run: r.Run, Request: r.Number, Position: place.Position, Waiting: place.Waiting,
	}
}

func isTreeLock(h gate.Hold) bool {
	return h.Run != "" && h.Session.IsZero() && h.Scope == gate.Tree && h.Through == "" && h.Limit == 0 &&
		h.Unrepaired == nil
}

// unheld lists the names of a request on which its run has no hold.
func (m *model) unheld(r gate.Request) (names []gate.Name) {
	for _, w := range r.Wants {
		if _, has := m.held(r.Run, w.Name); !has {
			names = append(names, w.Name)
		}
	}
	return names
}

// endAfter is rule 22: the hold ends after length, or never. An end takes the place of a window.
func (m *model) endAfter(h *gate.Hold, length time.Duration) {
	if h.HoldFor > 0 {
		h.Window = nil
	}
	if h.HoldFor = length; length > 0 {
		h.Window = &gate.Window{Token: m.counters.Token, Run: h.Run, Start: m.now, Length: length}
		m.timer(gate.MinHold, h.Window.Token, length)
	}
}

// carryOver settles the end and the attributes of h, which a request has put in the place of old.
func (m *model) carryOver(h *gate.Hold, old gate.Hold, r gate.Request, moved bool) {
	if strength(*h) != strength(old) || takesOver(r, old) && through(r) != nil {
		setThrough(h, r)
	}
	h.BuildNumber = cmp.Or(r.BuildNumber, h.BuildNumber)
	if moved {
		h.BuildNumber = r.BuildNumber
		h.KeepOnFailure, h.Outer = r.KeepOnFailure, r.Outer
		h.UntilSuccess = r.UntilSuccess
	}
	switch {
	case !old.Session.IsZero():
	case moved:
		h.Keep, h.Unrepaired = nil, unrepaired(old)
		m.endAfter(h, r.HoldFor)
		if (old.Keep != nil || r.UntilSuccess) && h.Window == nil && r.MinHold > 0 {
			h.Window = &gate.Window{Token: h.Token, Run: h.Run, Start: m.now, Length: r.MinHold}
			m.timer(gate.MinHold, h.Token, r.MinHold)
		}
	case !r.Extend && (old.Window == nil || old.HoldFor > 0):
		m.endAfter(h, r.HoldFor)
	}
}

func (m *model) extend(h gate.Hold, r gate.Request) gate.Hold {
	reason := cmp.Or(r.Reason, h.Reason)
	if h.Session.IsZero() {
		m.counters.Token++ // for the timer
		h.Reason = reason
		m.endAfter(&h, r.HoldFor)
	} else {
		h.Keep = &gate.Keep{For: r.HoldFor, Reason: reason}
	}
	m.putHold(h)
	m.event(gate.Event{
		Kind: gate.EventAcquired, Name: h.Name, Run: h.Run, Session: h.Session, Mode: h.Mode, Scope: h.Scope,
		Token: h.Token, Request: h.Request, Reason: reason,
	})
	return h
}

// keepOf is rule 24: what stays of a hold that ends, or nil.
func (m *model) keepOf(h gate.Hold, failure string, counts, bySession, succeeded bool) *gate.Keep {
	if !counts {
		failure = ""
	}
	var again *gate.Keep
	if u := unrepaired(h); u != nil && !succeeded {
		again = &gate.Keep{Reason: u.Reason, Failure: u.Failure}
		if u.Until != 0 {
			again.For = max(-m.since(u.Until), time.Millisecond)
		}
	}
	if h.Keep != nil && bySession {
		return &gate.Keep{
			For: h.Keep.For, Reason: h.Keep.Reason, Failure: cmp.Or(failure, cmp.Or(again, new(gate.Keep)).Failure),
		}
	}
	if h.KeepOnFailure > 0 && failure != "" {
		return &gate.Keep{For: h.KeepOnFailure, Reason: cmp.Or(h.Reason, "kept after a failure: "+failure), Failure: failure}
	}
	return again
}

func unrepaired(h gate.Hold) *gate.Unrepaired {
	if isKeptFailure(h) {
		return &gate.Unrepaired{Reason: h.Reason, Failure: h.Keep.Failure, Until: grantOf(h).EndsAt}
	}
	return h.Unrepaired
}

// keepOn makes a persistent hold of one that has ended. h.Delay is the lock delay that it would have.
func (m *model) keepOn(h gate.Hold, keep *gate.Keep) {
	length := keep.For
	if length > 0 {
		if length = max(length, h.Delay); h.Window != nil && h.HoldFor == 0 {
			length = max(length, h.Window.Length)
		}
	}
	m.counters.Token++
	m.downgraded[m.counters.Token] = m.downgraded[h.Token]
	h.Session, h.Request, h.Delay, h.Token, h.At = gate.SessionID{}, 0, 0, m.counters.Token, m.now
	h.Keep, h.Reason, h.Unrepaired = keep, keep.Reason, nil
	h.Waited = 0
	m.endAfter(&h, length)
	m.putHold(h)
	m.event(gate.Event{
		Kind: gate.EventAcquired, Name: h.Name, Run: h.Run, Mode: h.Mode, Scope: h.Scope, Token: h.Token, Reason: h.Reason,
	})
}

// remove is the end of rule 9. A caller without a seq may not be listening, so its next copy is told.
func (m *model) remove(r gate.Request, op *gate.Break) {
	m.leave(r)
	r.RemovedBy, r.Wait = &gate.Breaker{Reason: op.Reason}, m.session(r.Session).TTL
	result := m.removal(r)
	if len(r.Joins) == 0 {
		result.Request = r.Number
		m.removed = append(slices.DeleteFunc(m.removed, func(x gate.Request) bool { return x.Run == r.Run }), r)
		defer m.timer(gate.RequestWait, r.Number, r.Wait)
	}
	m.answer(r, result, nil)
}

func (m *model) removal(r gate.Request) gate.Result {
	if r.Replaced {
		return gate.Result{Code: gate.Superseded, Run: r.Run, SupersededBy: r.Run, Removed: true}
	}
	return gate.Result{
		Code: gate.Occupied, Run: r.Run, Session: r.Session, Limit: r.Limit, Waited: m.since(r.At),
		Withdrawn: true, Removed: true, Reason: r.RemovedBy.Reason,
	}
}

func (m *model) tellRemoval(seq uint64, a *gate.Acquire, asked gate.Request) (gate.Result, bool) {
	for i, r := range m.removed {
		sameCaller := r.Run == a.Run && (a.TTL > 0 || asked.Session == r.Session) && seq == 0
		if sameCaller && a.Wait > 0 && isCopy(asked, r) && cmp.Or(a.Resume, r.Number) == r.Number {
			m.removed = slices.Delete(m.removed, i, i+1)
			return m.removal(r), true
		}
	}
	return gate.Result{}, false
}
