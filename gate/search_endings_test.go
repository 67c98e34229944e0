package gate_test

import (
	"slices"

	"lockd/gate"
)

// These are the search's checks of what follows a break or a crash (rules 20, 33 and 34).

// noteBreak runs before the break of h. A kept hold takes the place of min_hold (rule 24).
func (w *world) noteBreak(h *gate.Hold, isKept bool) {
	b := beliefInHold(h)
	w.lastBreak = b
	if h.Window != nil && h.HoldFor == 0 && !h.UntilSuccess && b.isWriter() && !isKept {
		b.token = h.Window.Token
		w.minHolds[indexOfName(h.Name)] = b
	}
}

// letGo releases what was broken, as a job does when its work has stopped.
func (w *world) letGo(j *job) {
	op := &gate.Release{Run: j.run.id(), Unfinished: true}
	for _, b := range j.stopping.all {
		op.Gives = append(op.Gives, gate.Give{Name: b.Name, Token: b.token})
	}
	j.stopping = beliefs{}
	if w.apply(w.commandFrom(j.run, j.asker(), op), nil).Code != gate.NotHeld {
		w.report("break: the release of a broken hold does not get not_held")
	}
}

// stopWaitingFor runs before the timer of a blocked name fires.
func (w *world) stopWaitingFor(blocked *gate.Hold) {
	n := indexOfName(blocked.Name)
	for i := range w.jobs {
		if b := &w.jobs[i].stopping[n]; blocked.Stopping != nil && b.token == blocked.Stopping.Token {
			*b = belief{}
		}
	}
}

func (w *world) forgetMinHold(blocked *gate.Hold) {
	if b := &w.minHolds[indexOfName(blocked.Name)]; b.token == blocked.Window.Token {
		*b = belief{}
	}
}

func (w *world) isBlockedBy(window *gate.Window) bool {
	return slices.ContainsFunc(w.holds(), func(h *gate.Hold) bool {
		return h.Run == "" && h.Window != nil && h.Window.Token == window.Token
	})
}

// unblock breaks a blocked name. That cancels its min_hold, and nothing else.
func (w *world) unblock(blocked *gate.Hold) {
	if blocked.Window != nil {
		w.forgetMinHold(blocked)
	}
	w.operate(&gate.Break{Name: blocked.Name, Token: blocked.Token})
	if blocked.Window != nil && w.isBlockedBy(blocked.Window) {
		w.report("min_hold: a break of the blocked name does not cancel it")
	}
}

// worksUnder reports whether a job of the run relies on want already, so that a grant starts no new work.
func (w *world) worksUnder(run runIndex, want gate.Want) bool {
	return slices.ContainsFunc(w.jobs, func(j job) bool {
		return j.run == run && j.beliefs[indexOfName(want.Name)].Want == want
	})
}

// checkBrokenNames runs for each grant that starts work.
func (w *world) checkBrokenNames(starting *job, granted belief) {
	for _, j := range w.jobs {
		for _, b := range j.stopping.all {
			if b.excludes(granted) || j.isGuardedFrom(starting) && clashInOneRun(b.Want, granted.Want) {
				w.report("break: work starts before the holder has let go")
			}
		}
	}
	for _, b := range w.minHolds.all {
		if b.excludes(granted) {
			w.report("min_hold: work starts after a break, before it has expired")
		}
	}
}

// isToBeKept reports whether a failure of the run must be kept at n, when its broken job has stopped.
func (w *world) isToBeKept(run runIndex, n nameIndex) bool {
	return w.failed[run][n] && slices.ContainsFunc(w.holds(), func(h *gate.Hold) bool {
		return h.Stopping != nil && h.Stopping.Run == run.id() && indexOfName(h.Name) == n
	})
}

func waitsForJob(v *gate.View, token uint64) bool {
	for h := range v.AllHolds() {
		if h.Stopping != nil && h.Stopping.Token == token {
			return true
		}
	}
	return false
}

// checkStoppingHolds checks that a name waits only for a job that has yet to let go.
func (w *world) checkStoppingHolds() {
	for h := range w.table.Peek().AllHolds() {
		if h.Stopping == nil {
			continue
		}
		isAwaited := func(j job) bool { return j.stopping[indexOfName(h.Name)].token == h.Stopping.Token }
		if !slices.ContainsFunc(w.jobs, isAwaited) {
			w.report("break: the name stays blocked after the holder has let go")
		}
	}
}

// damage is what the holders of one name have done to the data behind it.
type damage struct {
	// exists is set from when a writer ends badly until a writer finishes.
	exists bool
	// wasVisited says that another hold has ended since the writer.
	wasVisited bool
	// downgraded holds the runs whose shared holds were exclusive while the damage existed.
	downgraded runSet
	// formerWriter is the token of the last such hold that has ended.
	formerWriter uint64
}

// noteEnd runs before the move that ends the run's hold b.
func (w *world) noteEnd(run runIndex, b belief, how moveKind) {
	n := indexOfName(b.Name)
	d := &w.damage[n]
	wasWriter := b.isWriter() || d.downgraded.contains(run)
	if !w.failed[run][n] || how == moveSucceed || how == moveLift { // otherwise the hold may be kept again
		d.downgraded &^= 1 << run
	}
	d.wasVisited = true
	if how == moveSucceed || how == moveLift {
		d.exists = d.exists && !wasWriter
		return
	}
	// A kept failure stays one, however else its hold or its retry ends (rule 24).
	endsBadly := slices.Contains([]moveKind{moveFail, moveFailNoKeep, moveCrash, moveBreak}, how) || w.failed[run][n]
	switch {
	case endsBadly && b.isWriter():
		*d = damage{exists: true, downgraded: d.downgraded}
	case endsBadly && wasWriter:
		d.formerWriter = b.token
	}
}

// forgetDowngrades runs after each move, and forgets the downgraded holds that were not kept.
func (w *world) forgetDowngrades() {
	for run := range maxSearchRuns {
		for n := range w.damage {
			d := &w.damage[n]
			if d.downgraded.contains(run) && w.holdOf(run, nameIndex(n)) == nil && !w.isToBeKept(run, nameIndex(n)) {
				d.downgraded &^= 1 << run
			}
		}
	}
}

// checkToldOfDamage runs for each new hold.
func (w *world) checkToldOfDamage(j *job, grant gate.Grant) {
	n := indexOfName(grant.Name)
	isToldOfWriter := slices.ContainsFunc([]*gate.Ending{grant.Previous, grant.Failed}, func(e *gate.Ending) bool {
		return e != nil && (beliefInHold(e.Hold).isWriter() || w.damage[n].exists && e.Token == w.damage[n].formerWriter)
	})
	switch {
	case w.damage[n].exists && !isToldOfWriter:
		w.report("damage: a holder is not told that a writer has ended badly")
	case !w.damage[n].exists && isToldOfWriter && !w.failed[j.run][n]:
		w.report("damage: a holder is told of it after a writer has finished")
	}
}
