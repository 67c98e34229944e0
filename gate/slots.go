package gate

import (
	"cmp"
	"sort"
	"strings"

	"lockd/gate/internal/cowtree"
)

// A key has as many holders as each of them allows (rule 7). Limit 1 is the exclusive mode and any other
// limit the shared one, so that conflicts, order and deadlock are as for references. Shared holders are
// counted besides, in state.slots.

type slotKey struct {
	key  string
	slot uint32
}

func (h *Hold) slotKey() slotKey { return slotKey{h.Name.Text, h.Slot} }

var bySlot = &cowtree.Order[slotKey, *Hold]{
	Rank: func(k slotKey) uint64 { return hashStart.text(k.key).sum() },
	Compare: func(h *Hold, k slotKey) int {
		return cmp.Or(strings.Compare(h.Name.Text, k.key), cmp.Compare(h.Slot, k.slot))
	},
	Less: func(a, b *Hold) bool { return a.Limit < b.Limit },
}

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

// keyLimit returns the lowest limit of a key's holders, or zero if it has none.
func (s *state) keyLimit(n Name) uint32 {
	h, found := s.slots.Least(slotKey{key: n.Text}, func(h *Hold) bool { return h.Name == n }, func(*Hold) bool { return false })
	if found {
		return h.Limit
	}
	if _, isHeld := s.holds[Key].first(n.Text); isHeld {
		return 1
	}
	return 0
}

// vacancies returns how many more holders with that limit would fit at a key.
func (s *state) vacancies(n Name, limit uint32) int {
	allowed := min(limit, cmp.Or(s.keyLimit(n), limit))
	return max(0, int(allowed)-s.holds[Key].countBefore(n.Text, atTheEnd))
}

// slotsBelow counts the slots below end that the shared holders of a key have.
func (s *state) slotsBelow(n Name, end int) int {
	return s.slots.Count(slotKey{key: n.Text}, slotKey{n.Text, uint32(end)})
}

// freeSlot returns the lowest slot that no holder of a key has.
func (s *state) freeSlot(n Name) uint32 {
	return uint32(sort.Search(s.slotsBelow(n, MaxLimit), func(slot int) bool { return s.slotsBelow(n, slot+1) <= slot }))
}
