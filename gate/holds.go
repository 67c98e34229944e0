package gate

import "iter"

// This file keeps the indexes of holds, their counts and the hash together.

func (s *state) putHold(h *Hold) { s.changeHold(h, true) }

func (s *state) dropHold(h *Hold) { s.changeHold(h, false) }

// changeHold puts a hold in, or takes it out. If its run waits, the conflict index
// shows the run's request as what the run would hold once it is granted, so the
// request is taken out before and put back after.
func (s *state) changeHold(h *Hold, put bool) {
	waiting := s.requestOf(h.Owner())
	if waiting != nil {
		s.unlist(waiting, h.Name)
	}
	if put {
		s.indexHold(h)
	} else {
		s.unindexHold(h)
	}
	if waiting != nil {
		s.list(waiting, h.Name)
		s.updatePrivileged(waiting)
	}
	s.updateUntaken(h.Name)
}

// setSum hashes a new hold, or a copy of an old one. A hold that a table has already keeps
// its sum, so that nothing is written while others read it.
func (h *Hold) setSum() uint64 {
	if sum := hashHold(h); h.sum != sum {
		h.sum = sum
	}
	return h.sum
}

func (h *Hold) runKey() runKey { return runKey{h.Owner(), h.Name} }

func (h *Hold) sessionKey() sessionKey { return sessionKey{h.Session.Number, h.Token} }

// noteHold counts and hashes a new hold, and indexes its timers.
func (s *state) noteHold(h *Hold) {
	s.holdCount++
	s.hash += h.setSum()
	s.countHold(h, 1)
	if h.Delay > 0 {
		s.lockDelays.Set(h.Token, h)
	}
	if h.Window != nil {
		s.windows.Set(h.Window.Token, h)
	}
	if h.Stopping != nil {
		s.stopping.Set(h.stoppingKey(), h)
	}
}

func (s *state) indexHold(h *Hold) {
	s.noteHold(h)
	ref := s.holdStore.Add(h)
	s.holds[h.Name.Kind].of(h.strength()).Set(h.indexKey(), nameEntry{ref, headOf(h.Name.Text)})
	if h.Limit > 1 {
		s.slots.Set(h.slotKey(), h)
	}
	if h.isClosed() {
		return
	}
	s.holdsByRun.Set(h.runKey(), runEntry(ref))
	if !h.Session.IsZero() {
		s.holdsBySession.Set(h.sessionKey(), sessionEntry{ref, h.Token})
	}
}

func (s *state) unindexHold(h *Hold) {
	s.holdCount--
	s.hash -= h.sum
	s.countHold(h, -1)
	e, _ := s.holds[h.Name.Kind].of(h.strength()).Delete(h.indexKey())
	if h.Limit > 1 {
		s.slots.Delete(h.slotKey())
	}
	if h.Window != nil {
		s.windows.Delete(h.Window.Token)
	}
	if h.Stopping != nil {
		s.stopping.Delete(h.stoppingKey())
	}
	if h.isClosed() {
		s.lockDelays.Delete(h.Token)
	} else {
		s.holdsByRun.Delete(h.runKey())
	}
	if !h.Session.IsZero() {
		s.holdsBySession.Delete(h.sessionKey())
	}
	s.holdStore.Delete(e.ref) // last, because the indexes look at it
}

// useStore makes the indexes find the holds in store.
func (s *state) useStore(store *holdStore) {
	s.holdStore, s.holdsByRun.holds, s.holdsBySession.holds = store, store, store
	for _, k := range kinds {
		for m := range s.holds[k].trees {
			s.holds[k].trees[m][Node].holds, s.holds[k].trees[m][Tree].holds = store, store
		}
	}
}

// borrowedHolds yields the holds of View.BorrowedHolds whose positions are at least from, and less than to.
func (s *state) borrowedHolds(from, to int) iter.Seq[*Hold] {
	return func(yield func(*Hold) bool) {
		buffer, passed := new(Hold), 0
		for _, k := range kinds {
			for m := range s.holds[k].trees {
				for _, x := range s.holds[k].trees[m] {
					for e := range x.tree.All {
						passed++
						if passed > to {
							return
						}
						if passed > from && !yield(x.holds.Borrow(e.ref, buffer)) {
							return
						}
					}
				}
			}
		}
	}
}
