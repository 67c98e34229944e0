package gate

import (
	"lockd/gate/internal/cowtree"
	"lockd/gate/internal/packed"
)

// A holdFiller does putHold for all holds of a table that has no requests yet.
type holdFiller struct {
	byName    [3][2][2]cowtree.Filler[nameEntry] // by kind, mode and scope
	byRun     cowtree.Filler[runEntry]
	bySession cowtree.Filler[sessionEntry]
	bySlot    cowtree.Filler[*Hold]

	// previous[ref.Nth()] is an earlier hold of the same run with a lower name, or zero. It saves reading
	// the holds again to sort them, which would take a fifth of the time to load a snapshot. lastOfRun
	// contains the last hold of each recent run.
	previous  []packed.Ref
	lastOfRun map[Owner]*lastHold
}

type lastHold struct {
	name Name
	ref  packed.Ref
}

// rememberedRuns bounds holdFiller.lastOfRun.
const rememberedRuns = 16_384

// notePrevious adds the hold to f.previous.
func (f *holdFiller) notePrevious(h *Hold, ref packed.Ref) {
	last := f.lastOfRun[h.Owner()]
	if last == nil {
		last = new(lastHold)
		if f.lastOfRun == nil {
			f.lastOfRun = make(map[Owner]*lastHold)
		} else if len(f.lastOfRun) == rememberedRuns {
			clear(f.lastOfRun)
		}
		f.lastOfRun[h.Owner()] = last
	}
	if compareNames(last.name, h.Name) >= 0 {
		last.ref = 0
	}
	f.previous, *last = append(f.previous, last.ref), lastHold{h.Name, ref}
}

func (f *holdFiller) add(s *state, h *Hold) {
	s.noteHold(h)
	ref, byName := s.holdStore.Load(h), &f.byName[h.Name.Kind][h.Mode][h.Scope]
	s.holds[h.Name.Kind].of(h.strength()).Collect(byName, h.indexKey(), nameEntry{ref, headOf(h.Name.Text)})
	f.notePrevious(h, ref)
	if h.Limit > 1 {
		s.slots.Collect(&f.bySlot, h.slotKey(), h)
	}
	if h.isClosed() {
		return
	}
	s.holdsByRun.Collect(&f.byRun, h.runKey(), runEntry(ref))
	if !h.Session.IsZero() {
		s.holdsBySession.Collect(&f.bySession, h.sessionKey(), sessionEntry{ref, h.Token})
	}
}

func (f *holdFiller) fill(s *state) {
	s.holdStore.Flush()
	f.byRun.Precedes = func(a, b runEntry) bool { return f.previous[packed.Ref(b).Nth()] == packed.Ref(a) }
	s.holdsByRun.Fill(&f.byRun)
	f.previous = nil
	for _, k := range kinds {
		for m := range f.byName[k] {
			for scope := range f.byName[k][m] {
				s.holds[k].trees[m][scope].Fill(&f.byName[k][m][scope])
			}
		}
	}
	s.holdsBySession.Fill(&f.bySession)
	s.slots.Fill(&f.bySlot, (*Hold).slotKey)
}
