package gate_test

import (
	"cmp"
	"slices"

	"lockd/gate"
)

func needs(r gate.Request) int { return cmp.Or(int(r.Any), len(r.Wants)) }

// only returns the request for those of its wants that are in wants.
func only(r gate.Request, wants []gate.Want) gate.Request {
	r.Wants = slices.DeleteFunc(slices.Clone(r.Wants), func(w gate.Want) bool { return !slices.Contains(wants, w) })
	return r
}

// had lists the wants that the run holds already, in the order in which a pool prefers them.
func (m *model) had(r gate.Request) (wants []gate.Want) {
	session := r.Session
	if r.Persistent || session == sessionToCome { // without a session yet, it prefers persistent holds
		session = gate.SessionID{}
	}
	for _, inSession := range []bool{true, false} {
		for _, h := range m.holds {
			for _, w := range r.Wants {
				if h.Run == r.Run && strength(h) == m.full(r.Run, w, r.Limit) && m.has(r, w) &&
					(h.Session == session) == inSession {
					wants = append(wants, w)
				}
			}
		}
	}
	return wants
}

// asked is what a request comes to: a run that holds enough of a pool asks for those names.
func (m *model) asked(r gate.Request) gate.Request {
	r = m.pooled(r)
	if had := m.had(r); len(had) >= needs(r) {
		return only(r, had[:needs(r)])
	}
	return r
}

// obtainable is rules 5, 7 and 21: the request for the names that r gets now, behind those ahead.
func (m *model) obtainable(r gate.Request, ahead []gate.Request) (granted gate.Request, ok bool) {
	if r = m.asked(r); len(r.Wants) < needs(r) {
		return r, false
	}
	lacking := m.lacking(r)
	free := slices.DeleteFunc(lacking, func(w gate.Want) bool {
		return !m.isOpen(r, w, m.holds) || m.isShut(r, w) ||
			len(m.requestsInTheWay(r.Run, []gate.Want{w}, r.Limit, ahead)) > 0
	})
	first := int(m.counters.Token % uint64(len(r.Wants)))
	turns := slices.Concat(r.Wants[first:], r.Wants[:first])
	lastUse := func(w gate.Want) uint64 {
		if list := m.history(w.Name); len(list) > 0 {
			return list[0].Order
		}
		return 0
	}
	slices.SortFunc(free, func(a, b gate.Want) int {
		return cmp.Or(cmp.Compare(len(m.holdsOn(a.Name)), len(m.holdsOn(b.Name))), cmp.Compare(lastUse(a), lastUse(b)),
			cmp.Compare(slices.Index(turns, a), slices.Index(turns, b)))
	})
	all := append(m.had(r), free...)
	if len(all) < needs(r) {
		return r, false
	}
	return only(r, all[:needs(r)]), true
}

// isOpen is rules 1 and 7 for one want of a request, if there were only these holds.
func (m *model) isOpen(r gate.Request, w gate.Want, holds []gate.Hold) bool {
	full := m.full(r.Run, w, r.Limit)
	if m.has(r, w) {
		return true
	}
	return !m.isFull(r, w, holds) &&
		!slices.ContainsFunc(holds, func(h gate.Hold) bool {
			return h.Run != r.Run && !passes(r, h, w) && conflict(full, strength(h))
		})
}

// isFull says whether one more shared holder would be more than the request or one of the holds allows.
func (m *model) isFull(r gate.Request, w gate.Want, holds []gate.Hold) bool {
	if _, has := m.held(r.Run, w.Name); has || m.full(r.Run, w, r.Limit).Mode == gate.Exclusive {
		return false
	}
	limits, with := []uint32{r.Limit}, uint32(1)
	for _, h := range holds {
		if h.Name == w.Name {
			limits, with = append(limits, h.Limit), with+1
		}
	}
	return slices.ContainsFunc(limits, func(limit uint32) bool { return limit != 0 && limit < with })
}

// couldGo says whether a request would be granted if the queue were empty, and only some holds stayed.
func (m *model) couldGo(r gate.Request, stays func(gate.Hold) bool) bool {
	holds := slices.DeleteFunc(slices.Clone(m.holds), func(h gate.Hold) bool { return !stays(h) })
	open := slices.DeleteFunc(slices.Clone(m.pooled(r).Wants), func(w gate.Want) bool { return !m.isOpen(r, w, holds) })
	return len(open) >= needs(r)
}

func (m *model) mustPark(r gate.Request) bool {
	r = m.pooled(r)
	r.Wants = slices.DeleteFunc(slices.Clone(r.Wants), func(w gate.Want) bool { return m.isShut(r, w) })
	return r.Any > 1 && !m.couldGo(r, func(h gate.Hold) bool {
		isLaterBooking := h.HoldFor > 0 && h.Keep == nil && !h.First && h.Token >= r.NextToken
		return h.Run != "" && h.Session.IsZero() && !isLaterBooking
	})
}
