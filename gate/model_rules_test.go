package gate_test

import (
	"cmp"
	"math"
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
func (m *model) lacking(run string, wants []gate.Want, limit uint32) []gate.Want {
	return slices.DeleteFunc(slices.Clone(wants), func(w gate.Want) bool {
		h, ok := m.held(run, w.Name)
		return ok && strength(h) == m.full(run, w, limit)
	})
}

// isSemaphore says whether rule 7 governs the request rather than rule 5.
func isSemaphore(wants []gate.Want, limit uint32) bool {
	return wants[0].Name.Kind == gate.Key && limit > 1
}

// holdsInTheWay are the (a) of rule 5, those of no run included.
func (m *model) holdsInTheWay(run string, wants []gate.Want, limit uint32) []gate.Hold {
	if len(wants) == 0 {
		return nil
	}
	var found []gate.Hold
	for _, h := range m.holds {
		if h.Run != run && slices.ContainsFunc(wants, func(w gate.Want) bool {
			return conflict(m.full(run, w, limit), strength(h))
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
		if r.Run != run && m.excludes(r, run, wants, limit) {
			found = append(found, r)
		}
	}
	return found
}

// ahead lists the requests that stand before one in the queue.
func (m *model) ahead(r gate.Request) []gate.Request {
	return m.requests[:slices.IndexFunc(m.requests, func(x gate.Request) bool { return x.Number == r.Number })]
}

// turnOf is the earliest turn of those that wait for what the run holds.
func (m *model) turnOf(run string) uint64 {
	turn := uint64(math.MaxUint64)
	for _, r := range m.requests {
		if r.Run != run && slices.Contains(m.holders(r.Run), run) {
			turn = min(turn, r.Place.Turn)
		}
	}
	return turn
}

// frontOf is where the requests of a turn begin in the queue.
func (m *model) frontOf(turn uint64) int {
	for i, r := range m.requests {
		if r.Place.Turn >= turn {
			return i
		}
	}
	return len(m.requests)
}

// lineUp puts a request at the front of its turn, behind those whose runs hold what it
// waits for, directly or through others.
func (m *model) lineUp(r gate.Request) {
	m.requests = append(m.requests, r)
	var first, rest []gate.Request
	for _, x := range m.requests {
		if x.Number != r.Number && x.Place.Turn >= r.Place.Turn && m.path(r.Run, x.Run) != nil {
			x.Place.Turn = r.Place.Turn
			first = append(first, x)
		} else if x.Number != r.Number {
			rest = append(rest, x)
		}
	}
	m.requests = rest
	m.requests = slices.Insert(rest, m.frontOf(r.Place.Turn), append(first, r)...)
}

// excludes says whether a waiting request and the wants of another run
// conflict. Two requests for one semaphore do: they are served in order.
func (m *model) excludes(r gate.Request, run string, wants []gate.Want, limit uint32) bool {
	for _, theirs := range r.Wants {
		for _, ours := range wants {
			if ours.Name.Kind == gate.Key && ours.Name == theirs.Name {
				return true
			}
			if conflict(m.full(r.Run, theirs, r.Limit), m.full(run, ours, limit)) {
				return true
			}
		}
	}
	return false
}

// holders lists the runs for whose holds a run waits: the (a) of rule 5.
func (m *model) holders(run string) []string {
	r, ok := m.waiting(run)
	if !ok {
		return nil
	}
	var runs []string
	for _, h := range m.holdsInTheWay(run, m.lacking(run, r.Wants, r.Limit), r.Limit) {
		if h.Run != "" {
			runs = append(runs, h.Run)
		}
	}
	slices.Sort(runs)
	return slices.Compact(runs)
}

// path is a way from one run to another along holders; nil if there is none.
func (m *model) path(from, to string) []string {
	if from == to {
		return []string{from}
	}
	came := map[string]string{from: ""}
	for next := []string{from}; len(next) > 0; next = next[1:] {
		for _, run := range m.holders(next[0]) {
			if _, seen := came[run]; seen {
				continue
			}
			came[run] = next[0]
			if run == to {
				var back []string
				for at := to; at != ""; at = came[at] {
					back = append(back, at)
				}
				slices.Reverse(back)
				return back
			}
			next = append(next, run)
		}
	}
	return nil
}

// grantable is rules 5 and 7 for an acquire with those ahead in the queue.
func (m *model) grantable(run string, wants []gate.Want, limit uint32, ahead []gate.Request) bool {
	wants = m.lacking(run, wants, limit)
	if len(wants) == 0 {
		return true
	}
	if len(m.requestsInTheWay(run, wants, limit, ahead)) > 0 {
		return false
	}
	if key := wants[0].Name; key.Kind == gate.Key {
		if own, waits := m.waiting(run); waits && own.Wants[0].Name == key && own.Limit != limit {
			return false
		}
		holders := m.holdsOn(key)
		with := uint32(len(holders) + 1)
		return with <= limit && !slices.ContainsFunc(holders, func(h gate.Hold) bool { return with > h.Limit })
	}
	return len(m.holdsInTheWay(run, wants, limit)) == 0
}

func (m *model) freeSlot(name gate.Name) (slot uint32) {
	for name.Kind == gate.Key && slices.ContainsFunc(m.holdsOn(name), func(h gate.Hold) bool { return h.Slot == slot }) {
		slot++
	}
	return slot
}

// cycle is rule 6 for an acquire that would have to wait: the runs of a cycle
// of holders that it would close, or nil.
func (m *model) cycle(run string, wants []gate.Want, limit uint32) []string {
	for _, h := range m.holdsInTheWay(run, wants, limit) {
		if h.Run == "" {
			continue
		}
		if back := m.path(h.Run, run); back != nil {
			return append([]string{run}, back...)
		}
	}
	return nil
}

// isCycle says whether the runs are a cycle that the refused acquire would
// close: each run waits for a hold of the next, and the last for one of its own.
func (m *model) isCycle(cycle []string, run string, wants []gate.Want, limit uint32) bool {
	if len(cycle) < 3 || cycle[0] != run || cycle[len(cycle)-1] != run {
		return false
	}
	if !slices.ContainsFunc(m.holdsInTheWay(run, wants, limit), func(h gate.Hold) bool { return h.Run == cycle[1] }) {
		return false
	}
	for i := 1; i+1 < len(cycle); i++ {
		if !slices.Contains(m.holders(cycle[i]), cycle[i+1]) {
			return false
		}
	}
	return true
}

// limitFor is the limit that an acquire asks for, or that of the run's hold. fits is false if it asks for less.
func (m *model) limitFor(a *gate.Acquire) (limit uint32, fits bool) {
	if a.Wants[0].Name.Kind != gate.Key {
		return 0, true
	}
	if h, holds := m.held(a.Run, a.Wants[0].Name); holds {
		return h.Limit, a.Limit == 0 || a.Limit >= h.Limit
	}
	return max(a.Limit, 1), true
}

// limitOf is the lowest limit of the key's holders; false if there is none.
func (m *model) limitOf(key gate.Name) (limit uint32, held bool) {
	for _, h := range m.holdsOn(key) {
		if !held || h.Limit < limit {
			limit, held = h.Limit, true
		}
	}
	return limit, held
}

// queue lists the requests that wait at the very name, in order.
func (m *model) queue(name gate.Name) []gate.Request {
	var found []gate.Request
	for _, r := range m.requests {
		if slices.ContainsFunc(r.Wants, func(w gate.Want) bool { return w.Name == name }) {
			found = append(found, r)
		}
	}
	return found
}

// conflicts says, name by name, who is in the way of an acquire.
func (m *model) conflicts(run string, wants []gate.Want, limit uint32, ahead []gate.Request) []gate.Conflict {
	var found []gate.Conflict
	for _, w := range m.lacking(run, wants, limit) {
		one := []gate.Want{w}
		c := gate.Conflict{Name: w.Name, Waiting: uint32(len(m.queue(w.Name)))}
		c.Holders = m.holdsInTheWay(run, one, limit)
		if isSemaphore(wants, limit) {
			c.Holders = m.holdsOn(w.Name)
		}
		if len(c.Holders) > 0 || len(m.requestsInTheWay(run, one, limit, ahead)) > 0 {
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

// deadlocked says whether some runs wait for each other's holds. At a semaphore they wait
// for all who have a slot.
func (m *model) deadlocked() bool {
	waitFor := func(run string) []string {
		if r, ok := m.waiting(run); ok && isSemaphore(r.Wants, r.Limit) {
			var runs []string
			for _, h := range m.holdsOn(r.Wants[0].Name) {
				runs = append(runs, h.Run)
			}
			return runs
		}
		return m.holders(run)
	}
	for _, r := range m.requests {
		seen := map[string]bool{}
		for next := waitFor(r.Run); len(next) > 0; next = next[1:] {
			if next[0] == r.Run {
				return true
			}
			if !seen[next[0]] {
				seen[next[0]] = true
				next = append(next, waitFor(next[0])...)
			}
		}
	}
	return false
}
