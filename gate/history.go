package gate

import "slices"

// history is how the last holds on a name ended, for readers and for the next holder.
type history struct {
	name Name
	// endings are the newest MaxHistory, oldest first. If all of these are
	// replacements or overlooked, the last holder's ending comes before them: a run whose hold
	// was replaced holds on, and the next run must still be told of the one before.
	// Versions of the table share the slice: a change makes a new one.
	endings []*Ending
}

// order returns that of the newest ending.
func (h *history) order() uint64 { return h.endings[len(h.endings)-1].Order }

// lastHolder returns the place of the newest ending that is neither a replacement nor overlooked, or -1.
func lastHolder(endings []*Ending) int {
	for i := len(endings) - 1; i >= 0; i-- {
		if endings[i].End != EndReplaced && !endings[i].Overlooked {
			return i
		}
	}
	return -1
}

// previous returns how the last holder ended if it ended badly or its work failed, else nil.
func (h *history) previous() *Ending {
	if i := lastHolder(h.endings); i >= 0 && (h.endings[i].End.bad() || h.endings[i].Failure != "") {
		return h.endings[i]
	}
	return nil
}

// isWriter reports whether the hold is meant for work that changes what its name protects (rule 34).
func (h *Hold) isWriter() bool { return h.Mode == Exclusive || h.Limit > 0 || h.HasRepaired }

// awaitsRepair reports whether a writer has ended badly on n, and none has finished since.
func (s *state) awaitsRepair(n Name) bool {
	last := s.previous(n)
	return last != nil && last.isWriter() && s.has(writersEndingsLast)
}

// isOverlooked returns Ending.Overlooked for a new ending. A writer's own bad ending replaces the earlier one.
func (s *state) isOverlooked(e *Ending, isUnfinished bool) bool {
	hasEndedBadly := e.End.bad() || e.Failure != ""
	counts := e.isWriter() && (hasEndedBadly || !isUnfinished)
	return !counts && s.awaitsRepair(e.Name)
}

// The indexes of state.evictionQueues say how the last holder of a name ended.
const (
	endedWell = iota
	endedBadly
)

// evictionQueue returns the index of the eviction queue that has the history.
func (h *history) evictionQueue() int {
	if h.previous() != nil {
		return endedBadly
	}
	return endedWell
}

// remember adds to the name's history how a hold ended. It forgets the history
// that went longest without an ending if there are more than MaxHistories. Those
// of names whose last holder ended badly are counted apart, so that the next
// holder is told however many others end well in between.
func (t *Table) remember(e *Ending, verdict Verdict) {
	t.counters.Ending++
	e.Order, e.EndedAt = t.counters.Ending, t.now
	t.putEnding(e)
	t.archiveHold(e, verdict)
	isListedExpiry := e.End == EndExpired && t.has(expiriesAreListed)
	if e.End == EndBroken || isListedExpiry {
		t.putBreak(e)
	}
	for i := range t.evictionQueues {
		if t.evictionQueues[i].Len() > MaxHistories {
			t.dropOldestHistory(i)
		}
	}
}

func (s *state) putEnding(e *Ending) {
	s.hash += hashEnding(e)
	s.endingCount++
	h := s.histories.Update(e.Name)
	if h == nil {
		s.histories.Set(e.Name, history{name: e.Name, endings: []*Ending{e}})
		h = s.histories.Update(e.Name)
	} else {
		s.evictionQueues[h.evictionQueue()].Delete(h.order())
		h.endings = s.trimmed(slices.Concat(h.endings, []*Ending{e}))
	}
	s.evictionQueues[h.evictionQueue()].Set(e.Order, e.Name)
}

// trimmed removes the endings that a history does not keep.
func (s *state) trimmed(endings []*Ending) []*Ending {
	last := lastHolder(endings)
	for i := len(endings) - MaxHistory - 1; i >= 0; i-- {
		if i != last {
			s.hash -= hashEnding(endings[i])
			s.endingCount--
			endings = slices.Delete(endings, i, i+1)
		}
	}
	return endings
}

func (s *state) dropOldestHistory(queue int) {
	for name := range s.evictionQueues[queue].All {
		h, _ := s.histories.Delete(name)
		s.evictionQueues[queue].Delete(h.order())
		s.endingCount -= len(h.endings)
		for _, e := range h.endings {
			s.hash -= hashEnding(e)
		}
		return
	}
}

// previous is history.previous for a name.
func (s *state) previous(n Name) *Ending {
	if s.evictionQueues[endedBadly].Len() == 0 {
		return nil
	}
	if h, found := s.histories.Get(n); found {
		return h.previous()
	}
	return nil
}

// History returns how the last holds on n ended, the newest first, at most
// MaxHistory. Those that only the long history knows have only the fields of a Span, and no Order.
func (v *View) History(n Name) []*Ending {
	s := stateIn(v)
	h, _ := s.histories.Get(n)
	list := slices.Clone(h.endings)
	slices.Reverse(list)
	if len(list) < MaxHistory {
		list = s.withArchivedEndings(n, list)
	}
	return list[:min(len(list), MaxHistory)]
}

// putBreak remembers a broken or expired hold apart from its name's history, which a busy name soon
// overwrites. Each of the two has its own list, so that a session with many holds displaces no break.
func (s *state) putBreak(e *Ending) {
	list, most := &s.breaks, MaxBreaks
	if e.End == EndExpired {
		list, most = &s.expiries, MaxExpiries
	}
	list.Set(e.Order, e)
	s.hash += hashBreak(e)
	if list.Len() > most {
		oldest := first(1, list.All)[0]
		list.Delete(oldest.Order)
		s.hash -= hashBreak(oldest)
	}
}
