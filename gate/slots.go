package gate

import (
	"cmp"
	"math"
	"sort"

	"lockd/gate/internal/cowtree"
)

// A name has as many holders as each of them allows (rule 7). Limit 1 is the exclusive mode and any other
// limit the shared one, so that conflicts are as without limits. Holders with a limit are counted besides,
// in state.slots.

type slotKey struct {
	name Name
	slot uint32
}

func (h *Hold) slotKey() slotKey { return slotKey{h.Name, h.Slot} }

var bySlot = &cowtree.Order[slotKey, *Hold]{
	Rank: func(k slotKey) uint64 { return hashName(k.name) },
	Compare: func(h *Hold, k slotKey) int {
		return cmp.Or(compareNames(h.Name, k.name), cmp.Compare(h.Slot, k.slot))
	},
	Less: func(a, b *Hold) bool { return a.Limit < b.Limit },
}

// noLimit stands for the limit of a shared hold or request that has none.
const noLimit = math.MaxInt32

func keyMode(limit uint32) Mode {
	if limit > 1 {
		return Shared
	}
	return Exclusive
}

// exclusiveIfKey returns a want that conflicts with all that may keep w waiting. At a key that is any holder
// and any earlier request, whatever their limits.
func (w Want) exclusiveIfKey() Want {
	if w.Name.Kind == Key {
		w.Mode = Exclusive
	}
	return w
}

// lowestLimit returns the lowest limit of a name's holders, or zero if none has a limit.
func (s *state) lowestLimit(n Name) uint32 {
	isOnName, none := func(h *Hold) bool { return h.Name == n }, func(*Hold) bool { return false }
	if h, found := s.slots.Least(slotKey{name: n}, isOnName, none); found {
		return h.Limit
	}
	if n.Kind == Key && s.holderCount(n) > 0 {
		return 1
	}
	return 0
}

func (s *state) holderCount(n Name) int { return s.holds[n.Kind].countBefore(n.Text, atTheEnd) }

// vacancies returns how many more shared holders with that limit, or with zero for none, would fit at a name.
func (s *state) vacancies(n Name, limit uint32) int {
	allowed := min(cmp.Or(limit, noLimit), cmp.Or(s.lowestLimit(n), noLimit))
	return max(0, int(allowed)-s.holderCount(n))
}

// needsRoom reports whether the claim would add a shared holder to its i-th name, and a limit counts there.
func (s *state) needsRoom(c claim, i int) bool {
	w := c.joinedWants[i]
	return w.Mode == Shared && c.own[i] == nil && (c.Limit > 1 || s.lowestLimit(w.Name) > 0)
}

// isFull reports whether a limit keeps the claim from its i-th name.
func (s *state) isFull(c claim, i int) bool {
	return s.needsRoom(c, i) && s.vacancies(c.Wants[i].Name, c.Limit) == 0
}

// sharers calls yield for the shared holds on a reference until it returns false. It reports whether it went
// through all of them. A key has none: see exclusiveIfKey.
func (s *state) sharers(n Name, yield func(*Hold) bool) bool {
	trees := &s.holds[Reference].trees[Shared]
	return n.Kind == Key || scanText(&trees[Node], n.Text, yield) && scanText(&trees[Tree], n.Text, yield)
}

// rivals calls yield for the shared requests that compete for room at a reference with a request of that
// limit. They compete if one of the two has a limit, and are then served in order. For each scope, rivals goes
// through them in the order of the queue until yield returns false.
func (s *state) rivals(limit uint32, n Name, yield func(queueEntry) bool) {
	index := &s.limited
	if limit > 1 {
		index = &s.requests[Reference]
	}
	if n.Kind == Reference {
		scanText(&index.trees[Shared][Node], n.Text, yield)
		scanText(&index.trees[Shared][Tree], n.Text, yield)
	}
}

// firstRival returns the first of the rivals that is not the run's own, or nil.
func (s *state) firstRival(run Owner, limit uint32, n Name) *Request {
	first := earliest{except: run}
	s.rivals(limit, n, first.consider)
	return first.request
}

// slotsBelow counts the slots below end that the holders of a name have.
func (s *state) slotsBelow(n Name, end int) int {
	return s.slots.Count(slotKey{name: n}, slotKey{n, uint32(end)})
}

// freeSlot returns the lowest slot that no holder of a name has.
func (s *state) freeSlot(n Name) uint32 {
	return uint32(sort.Search(s.slotsBelow(n, MaxLimit), func(slot int) bool { return s.slotsBelow(n, slot+1) <= slot }))
}

// limitFor returns the limit of the request that an acquire makes. If the acquire asks for a lower limit
// than a hold of the run on one of the names has, ok is false, and limit is that of the hold.
func (s *state) limitFor(run Owner, cmd *Command, op *Acquire, names []Want) (limit uint32, ok bool) {
	limit = op.Limit
	isKey := op.Wants[0].Name.Kind == Key
	if !isKey && limit == 0 {
		return 0, true
	}
	for _, w := range names {
		own := s.holdOf(run, w.Name)
		switch {
		case own == nil, s.isLeftOver(own.Session):
		case s.isElsewhere(s.senderOf(cmd), own.Session) && !s.isHandedOver(own):
		case own.Mode == Shared && op.Limit != 0 && op.Limit < cmp.Or(own.Limit, noLimit):
			return own.Limit, false
		case isKey:
			limit = own.Limit
		}
	}
	return max(limit, 1), true
}
