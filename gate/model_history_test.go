package gate_test

import (
	"slices"

	"lockd/gate"
)

// bad says whether an ending is one that the next holder is told of.
func bad(end gate.End) bool { return end == gate.EndExpired || end == gate.EndBroken }

func isWriter(h gate.Hold) bool { return h.Mode == gate.Exclusive || h.Limit > 0 }

func (m *model) countsAsWriter(h gate.Hold) bool { return isWriter(h) || m.downgraded[h.Token] }

// lastEnding is the ending that the next holder of a name is told of (rule 34). A hold that was replaced
// by another of the same run went on.
func (m *model) lastEnding(name gate.Name) (last gate.Ending, known bool) {
	if e, isDamaged := m.damage[name]; isDamaged {
		return e, true
	}
	for _, e := range m.endings[name] {
		if e.End != gate.EndReplaced {
			last, known = e, true
		}
	}
	return last, known
}

// remember notes how a hold ended: of each name the last endings, and the last
// holder's whatever came after it. It forgets no name: TestRememberedNamesAreBounded
// looks at that.
func (m *model) remember(h gate.Hold, end gate.End, by *gate.Breaker, failure string) {
	m.archive(end, failure, spanOfHold(h))
	m.counters.Ending++
	all := append(m.endings[h.Name], gate.Ending{
		Hold: &h, End: end, Order: m.counters.Ending, EndedAt: m.now, By: by, Failure: failure,
		Unfinished: end == gate.EndReleased && m.unfinished,
	})
	m.endings[h.Name] = all
	switch {
	case bad(end) || failure != "":
		if m.countsAsWriter(h) {
			m.damage[h.Name] = all[len(all)-1]
		}
	case end == gate.EndReleased && !m.unfinished && m.countsAsWriter(h):
		delete(m.damage, h.Name)
	}
	last, _ := m.lastEnding(h.Name)
	kept := []gate.Ending{}
	for i, e := range all {
		if i >= len(all)-gate.MaxHistory || e.Order == last.Order {
			kept = append(kept, e)
		}
	}
	m.endings[h.Name] = kept
}

// history is what a reader is told of a name.
func (m *model) history(name gate.Name) []gate.Ending {
	list := slices.Clone(m.endings[name])
	slices.Reverse(list)
	return list[:min(len(list), gate.MaxHistory)]
}
