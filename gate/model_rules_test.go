package gate_test

import (
	"cmp"
	"slices"
	"strings"

	"lockd/gate"
)

// covers says whether two covers meet (rule 2).
func covers(a gate.Name, as gate.Scope, b gate.Name, bs gate.Scope) bool {
	if a == b {
		return true
	}
	if a.Kind != gate.Reference || b.Kind != gate.Reference {
		return false
	}
	return as == gate.Tree && strings.HasPrefix(b.Text, a.Text+"/") ||
		bs == gate.Tree && strings.HasPrefix(a.Text, b.Text+"/")
}

// conflict says whether two wants of different runs exclude each other.
func conflict(a, b gate.Want) bool {
	return covers(a.Name, a.Scope, b.Name, b.Scope) && (a.Mode == gate.Exclusive || b.Mode == gate.Exclusive)
}

func strength(h gate.Hold) gate.Want { return gate.Want{Name: h.Name, Mode: h.Mode, Scope: h.Scope} }

// full is what the run would hold if the want were granted: its own hold is
// never weakened (rule 3).
func (m *model) full(run string, w gate.Want, limit uint32) gate.Want {
	if w.Name.Kind == gate.Key {
		w.Mode, w.Scope = gate.Exclusive, gate.Node
		if limit > 1 {
			w.Mode = gate.Shared
		}
		return w
	}
	if h, ok := m.held(run, w.Name); ok {
		if h.Mode == gate.Exclusive {
			w.Mode = gate.Exclusive
		}
		if h.Scope == gate.Tree {
			w.Scope = gate.Tree
		}
	}
	return w
}

// lacking are the wants that the run does not hold already: what it holds it
// may acquire again whatever else covers the name (rule 3), such as a lock
// delay that one of its own wider holds left behind.
func (m *model) lacking(r gate.Request) []gate.Want {
	return slices.DeleteFunc(slices.Clone(m.pooled(r).Wants), func(w gate.Want) bool { return m.has(r, w) })
}

// isSemaphore says whether rule 7 governs the request rather than rule 5.
func isSemaphore(wants []gate.Want, limit uint32) bool {
	return wants[0].Name.Kind == gate.Key && limit > 1
}

// holdsInTheWay are the (a) of rule 5, those of no run included.
func (m *model) holdsInTheWay(r gate.Request, wants []gate.Want) []gate.Hold {
	var found []gate.Hold
	for _, h := range m.holds {
		if h.Run != r.Run && slices.ContainsFunc(wants, func(w gate.Want) bool {
			return !passes(r, h, w) && conflict(m.full(r.Run, w, r.Limit), strength(h))
		}) {
			found = append(found, h)
		}
	}
	return found
}

// requestsInTheWay are the (b) of rule 5, among those ahead.
func (m *model) requestsInTheWay(run string, wants []gate.Want, limit uint32, ahead []gate.Request) []gate.Request {
	var found []gate.Request
	for _, r := range ahead {
		if r.Run != run && !r.Parked && m.excludes(r, run, wants, limit) {
			found = append(found, r)
		}
	}
	return found
}

// ahead lists the requests that stand before one in the queue.
func (m *model) ahead(r gate.Request) []gate.Request {
	return m.requests[:slices.IndexFunc(m.requests, func(x gate.Request) bool { return x.Number == r.Number })]
}

// excludes says whether a waiting request and the wants of another run
// conflict. Two requests for one name do if either has a limit: they are served in order.
func (m *model) excludes(r gate.Request, run string, wants []gate.Want, limit uint32) bool {
	for _, theirs := range m.unfrozen(r) {
		for _, ours := range wants {
			if max(limit, r.Limit) > 0 && ours.Name == theirs.Name {
				return true
			}
			if conflict(m.standing(r, theirs), m.full(run, ours, limit)) {
				return true
			}
		}
	}
	return false
}

func (m *model) freeSlot(name gate.Name) (slot uint32) {
	for slices.ContainsFunc(m.holdsOn(name), func(h gate.Hold) bool { return h.Limit > 0 && h.Slot == slot }) {
		slot++
	}
	return slot
}

// limitFor is the limit that an acquire asks for, or that of the run's hold. fits is false if it asks for less.
func (m *model) limitFor(a *gate.Acquire, from origin) (limit uint32, fits bool) {
	if a.Wants[0].Name.Kind != gate.Key {
		for _, w := range m.pooled(gate.Request{Run: a.Run, Wants: a.Wants, Attributes: a.Attributes}).Wants {
			h, holds := m.held(a.Run, w.Name)
			if holds && !m.belongsElsewhere(h, from) && a.Limit > 0 && h.Mode == gate.Shared && (h.Limit == 0 || a.Limit < h.Limit) {
				return h.Limit, false
			}
		}
		return a.Limit, true
	}
	if h, holds := m.held(a.Run, a.Wants[0].Name); holds && !m.belongsElsewhere(h, from) {
		return h.Limit, a.Limit == 0 || a.Limit >= h.Limit
	}
	return max(a.Limit, 1), true
}

// limitOf is the lowest limit of the name's holders, or zero if none has one.
func (m *model) limitOf(name gate.Name) (limit uint32) {
	for _, h := range m.holdsOn(name) {
		if h.Limit > 0 && (limit == 0 || h.Limit < limit) {
			limit = h.Limit
		}
	}
	return limit
}

// queue lists the requests that wait at the very name, in order.
func (m *model) queue(name gate.Name) []gate.Request {
	return those(m.listed(), wantsName(name))
}

// conflicts says, name by name, who is in the way of an acquire.
func (m *model) conflicts(r gate.Request, ahead []gate.Request) []gate.Conflict {
	run, wants, limit := r.Run, m.pooled(r).Wants, r.Limit
	var found []gate.Conflict
	freezesLeft := gate.MaxBlockers
	for _, w := range m.lacking(r) {
		one := []gate.Want{w}
		c := gate.Conflict{Name: w.Name, Waiting: uint32(len(m.queue(w.Name)))}
		c.Holders = m.holdsInTheWay(r, one)
		if isSemaphore(wants, limit) {
			c.Holders = m.holdsOn(w.Name)
		} else if m.isFull(gate.Request{Run: run, Limit: limit}, w, m.holds) {
			isExclusive := func(h gate.Hold) bool { return h.Mode == gate.Exclusive }
			c.Holders = append(c.Holders, slices.DeleteFunc(m.holdsOn(w.Name), isExclusive)...)
		}
		if own, _ := m.held(run, w.Name); avoids(r, own) {
			c.Holders = append(c.Holders, own)
		}
		c.Freezes = m.freezesAgainst(r, m.full(run, w, limit))
		c.Freezes = c.Freezes[:min(len(c.Freezes), freezesLeft)]
		freezesLeft -= len(c.Freezes)
		if len(c.Holders)+len(c.Freezes) > 0 || len(m.requestsInTheWay(run, one, limit, ahead)) > 0 {
			found = append(found, c)
		}
	}
	return found
}

func (m *model) holdsOn(name gate.Name) []gate.Hold {
	var found []gate.Hold
	for _, h := range m.holds {
		if h.Name == name {
			found = append(found, h)
		}
	}
	return found
}

func byName(a, b gate.Hold) int {
	return cmp.Or(cmp.Compare(a.Name.Kind, b.Name.Kind), cmp.Compare(a.Name.Text, b.Name.Text),
		cmp.Compare(a.Run, b.Run), cmp.Compare(a.Token, b.Token))
}
