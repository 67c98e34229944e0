package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Linearize checks for each partition whether the operations have an order that agrees with real time
// and explains all answers. It reports [NoOrder] for a partition that has none, and [Undecided] for
// one that needs more than budget steps of the model. A test must fail on both.
//
// The budget counts steps and not time, so a busy machine comes to the same result as an idle one.
// used is the most steps that one partition has needed.
func Linearize(ops []Op, budget int) (wrong []Violation, used int) {
	parts := make(map[string][]Op)
	for _, op := range ops {
		if p := op.partition(); p != "" {
			parts[p] = append(parts[p], op)
		}
	}
	sessions := leases(ops)
	for _, p := range slices.Sorted(maps.Keys(parts)) {
		s := &search{sessions: sessions, budget: budget}
		switch s.explain(parts[p]) {
		case porcupine.Illegal:
			wrong = append(wrong, Violation{NoOrder, p, shortest(parts[p], sessions)})
		case porcupine.Unknown:
			text := fmt.Sprintf("%s: %d steps neither found an order of its %d operations nor ruled one out",
				p, budget, len(parts[p]))
			wrong = append(wrong, Violation{Undecided, text, nil})
		}
		used = max(used, s.used)
	}
	return wrong, used
}

// explain looks for an order. It first assumes that unanswered acquires whose hold no answer shows were not applied,
// and then that just one was. It also applies the others only where their tokens fit. That leaves far fewer
// orders to try.
func (s *search) explain(ops []Op) porcupine.CheckResult {
	shown := evidenceIn(ops)
	var likely, unlikely []Op
	for _, op := range ops {
		if op.Kind == Acquire && op.Outcome == Unknown && !shown.mayShow(&op) {
			unlikely = append(unlikely, op)
		} else {
			likely = append(likely, op)
		}
	}
	if result := s.check(likely, shown); result != porcupine.Illegal {
		return result
	}
	for _, op := range unlikely {
		if s.used > s.budget/2 {
			break // only the last search can rule out an order
		}
		if s.check(append(likely, op), shown) == porcupine.Ok {
			return porcupine.Ok
		}
	}
	return s.check(ops, nil)
}

// shortest returns the last operations of the shortest prefix of the history that has no order.
func shortest(ops []Op, sessions map[string]*lease) []Op {
	const (
		shown  = 12
		budget = 2_000_000 // for each prefix
	)
	byEnd := slices.SortedFunc(slices.Values(ops), func(a, b Op) int { return cmp.Compare(a.End, b.End) })
	// Expiries come from the whole history, because they only allow more orders.
	low, high := 0, len(byEnd)
	for low < high {
		half := (low + high) / 2
		s := &search{sessions: sessions, budget: budget}
		if s.explain(prefix(byEnd, half)) == porcupine.Illegal {
			high = half
		} else {
			low = half + 1
		}
	}
	low = min(low, len(byEnd))
	return byEnd[max(0, low-shown):low]
}

// prefix returns the history with only the first n answers. It leaves out what was sent after the last of those, which
// can explain none of them.
func prefix(byEnd []Op, n int) []Op {
	if n == 0 {
		return nil
	}
	known := slices.DeleteFunc(slices.Clone(byEnd), func(op Op) bool { return op.Start > byEnd[n-1].End })
	for i := n; i < len(known); i++ {
		op := &known[i]
		op.Outcome, op.End = Unknown, Never
		op.Wants = slices.Clone(op.asked())
		for w := range op.Wants {
			if op.Kind == Acquire {
				op.Wants[w].Token = 0
			}
		}
	}
	return known
}

// sessionEnd is the input of a step that ends a session.
type sessionEnd struct {
	session string
	// certain is set if the session had certainly ended when the step returned. closed is set if it did not expire.
	certain, closed bool
}

// delayEnd is the input of a step that ends the lock delay or the window of a hold, or the wait after its break.
type delayEnd struct {
	run  string
	name Name
}

// finish is the input of a step after all answers. Operations that were not applied come after it and have no effect.
// This way the model does not try them at every other holdKey.
type finish struct{}

// steps returns the input of the model: the operations, and steps for the ends of sessions and lock delays.
func steps(ops []Op, sessions map[string]*lease) []porcupine.Operation {
	var all []porcupine.Operation
	used := make(map[string]bool)
	given, broken := releasedRuns(ops), brokenHolds(ops)
	last := int64(0)
	for i := range ops {
		op := &ops[i]
		if op.Outcome == None || op.Outcome == Gone || op.Outcome == Superseded || op.Kind == Read && op.Outcome != OK {
			continue
		}
		for _, one := range alternatives(op) {
			all = append(all, porcupine.Operation{Input: one, Call: op.Start, Return: op.End})
		}
		if l := sessions[op.Session]; l != nil && op.Kind == Acquire {
			used[op.Session] = used[op.Session] || l.run == "" || !given[l.run]
		}
		// A step that never applies stays pending, and costs a try at each later one.
		mayLeaveClosed := op.mayBeApplied() && (op.Delay > 0 && !given[op.Run] || op.MinHold > 0)
		for _, w := range op.Wants {
			if op.Kind != Acquire || !mayLeaveClosed && (!op.isInSession() || !broken[holdKey{op.Run, w.Name}]) {
				continue
			}
			if at := earliestDelayEnd(op, w, ops, sessions[op.Session]); at != Never {
				all = append(all, porcupine.Operation{Input: delayEnd{op.Run, w.Name}, Call: at, Return: Never})
			}
		}
		last = max(last, op.Start)
		if op.End != Never {
			last = max(last, op.End)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(used)) {
		if !used[id] {
			continue
		}
		l := sessions[id]
		closed := slices.ContainsFunc(l.ends, func(op Op) bool { return op.Outcome == OK })
		begin := min(l.closing, l.deadline(), l.goneBy)
		all = append(all, porcupine.Operation{Input: sessionEnd{id, l.goneBy != Never, closed}, Call: begin, Return: l.goneBy})
		if l.goneBy != Never {
			last = max(last, l.goneBy)
		}
	}
	return append(all, porcupine.Operation{Input: finish{}, Call: last + 1, Return: last + 2})
}

// releasedRuns returns the runs whose holds were certainly released.
func releasedRuns(ops []Op) map[string]bool {
	runs := make(map[string]bool)
	for _, op := range ops {
		if op.Kind == Release && op.Outcome == OK {
			runs[op.Run] = true
		}
	}
	return runs
}

// brokenHolds returns the holds that may have been broken.
func brokenHolds(ops []Op) map[holdKey]bool {
	holds := make(map[holdKey]bool)
	for _, op := range ops {
		if op.Kind == Break && op.mayBeApplied() {
			holds[holdKey{op.Run, op.Wants[0].Name}] = true
		}
	}
	return holds
}

// earliestDelayEnd returns the earliest end of the lock delay or the window of a hold, or Never.
func earliestDelayEnd(acquired *Op, w Want, ops []Op, l *lease) int64 {
	if acquired.MinHold > 0 {
		return acquired.windowEnd()
	}
	earliest := int64(Never)
	changes := func(kind Kind, op Op) bool {
		return op.Kind == kind && op.Run == acquired.Run && op.Wants[0].Name == w.Name && op.mayBeApplied()
	}
	// A reader has no lock delay. After a break, its name is closed only until it lets go.
	delay := int64(acquired.Delay)
	isReader := w.Shared && !w.Name.IsKey() && acquired.Limit == 0
	if isReader || slices.ContainsFunc(ops, func(op Op) bool { return changes(Downgrade, op) && op.Wants[0].Shared }) {
		delay = 0
	}
	for _, op := range ops {
		if changes(Break, op) {
			earliest = min(earliest, op.Start+delay)
		}
	}
	if l != nil {
		// If the session was closed, there is no lock delay.
		earliest = min(earliest, l.closing, l.deadline()+delay)
	}
	return earliest
}
