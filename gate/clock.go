package gate

import (
	"iter"
	"math"
	"slices"
	"time"
)

// clockSlack is how far a stored time may be off before it counts as wrong.
const clockSlack = Wall(time.Minute / time.Millisecond)

// StepClock records that the leader sets the cluster's clock (rule 11). Its entry is the last one with the old time.
// The ends of windows, holds and freezes move with the clock, so that their remaining time stays the same.
type StepClock struct {
	// By is negative if the clock goes back.
	By Wall
	// Inherited is the highest token from before the clock was started, or zero. The clock that was wrong has not
	// dated those ends, so they stay.
	Inherited uint64
}

func (*StepClock) isOp() {}

// IsImpossibleAt reports whether w, the time of a past event, is so far after now that one of the two is wrong.
func (w Wall) IsImpossibleAt(now Wall) bool { return w > now+clockSlack }

// moves reports whether w was dated by the clock that reads now before the step.
func (op *StepClock) moves(w *Window, now Wall) bool {
	return w.Token > op.Inherited && !w.Start.IsImpossibleAt(now)
}

// stepClock looks at all holds in one command, beyond MaxSteps, because a new leader must not find only some moved.
// Successes and backups keep their times: moving them could make an old one look recent.
func (t *Table) stepClock(op *StepClock) Result {
	t.counters.ClockSteps += op.By
	var timed []*Hold
	for h := range t.borrowedHolds(0, math.MaxInt) {
		if h.Window != nil || h.Unrepaired != nil { // such a hold is never packed, so the pointer stays valid
			timed = append(timed, h)
		}
	}
	for _, h := range timed {
		t.moveEnds(h, op)
	}
	for _, f := range slices.Collect(t.freezes.byName.All) {
		if op.moves(&f.Window, t.now) {
			t.moveFreeze(f, op.By)
		}
	}
	if max(op.By, -op.By) > clockSlack { // a search by time would miss the spans that have wrong times
		t.counters.HistorySince = t.now + op.By
	}
	return Result{Code: Done}
}

func (t *Table) moveEnds(old *Hold, op *StepClock) {
	h := *old
	if w := old.Window; w != nil && op.moves(w, t.now) {
		h.Window = new(*w)
		h.Window.Start += op.By
		if h.At == w.Start {
			h.At += op.By
		}
	}
	if u := old.Unrepaired; u != nil && u.Until != 0 && h.Token > op.Inherited {
		h.Unrepaired = new(*u)
		h.Unrepaired.Until += op.By
	}
	t.dropHold(old)
	t.putHold(&h)
}

func (t *Table) moveFreeze(old *FreezeRecord, by Wall) {
	f := *old
	f.Window.Start += by
	if f.Since == old.Window.Start {
		f.Since += by
	}
	t.dropFreeze(old)
	t.putFreeze(&f)
}

// TimersAfter yields the timers that a step of the clock changes: those whose ends it does not move. The view and
// now are from before the step.
//
//go:noinline
func (v *View) TimersAfter(step *StepClock, now Wall) iter.Seq[Timer] {
	return func(yield func(Timer) bool) {
		for w := range stateIn(v).allWindows {
			if !step.moves(w, now) && !yield(w.timer(now+step.By)) {
				return
			}
		}
	}
}

// allWindows yields the windows of holds, and then those of the freezes that have an end.
func (s *state) allWindows(yield func(*Window) bool) {
	for h := range s.windows.All {
		if !yield(h.Window) {
			return
		}
	}
	for f := range s.freezes.byName.All {
		if f.Window.Length > 0 && !yield(&f.Window) {
			return
		}
	}
}
