package gate_test

import (
	"cmp"
	"slices"

	"lockd/gate"
)

// These are the search's checks of progress (rules 5 and 6). They accept any conflicting request as
// a reason to wait, wherever it is queued, so they need no model of the queue's order.

func (w *world) checkWaiters() {
	holds := w.holds()
	for _, j := range w.jobs {
		if w.isDeferred(&j) {
			w.checkDeferred(&j)
		} else if j.isWaiting() && w.isGrantable(&j, holds, w.jobs) {
			w.report("progress: a job waits, and nothing conflicts" + cmp.Or(w.movedNote(), w.askedAgainNote()))
		}
	}
}

// isGrantable reports whether enough of the job's names are free of freezes, holds and waiting rivals.
func (w *world) isGrantable(j *job, holds []*gate.Hold, rivals []job) bool {
	free := 0
	for _, want := range j.wants() {
		own := w.holdOf(j.run, indexOfName(want.Name))
		if own != nil && own.IsKept() && j.isPool() { // a pool skips its run's kept hold (rule 24)
			continue
		}
		want = atLeastAsStrong(want, own)
		isContested := slices.ContainsFunc(rivals, func(rival job) bool { return w.requestBlocks(&rival, j, want) })
		if !isContested && !w.isFrozenFor(j, want) && !w.holdsBlock(holds, j, want) {
			free++
		}
	}
	return free >= j.namesNeeded()
}

// atLeastAsStrong merges want with its run's hold, if any, because acquiring never weakens (rule 3).
func atLeastAsStrong(want gate.Want, own *gate.Hold) gate.Want {
	if own != nil {
		want.Mode, want.Scope = min(want.Mode, own.Mode), max(want.Scope, own.Scope)
	}
	return want
}

func (w *world) holdsBlock(holds []*gate.Hold, j *job, want gate.Want) bool {
	holders, isLimited := 0, j.has(optLimit)
	for _, h := range holds {
		if h.Run == j.run.id() {
			continue
		}
		if wantsClash(heldWant(h), want) && !w.mustPass(j, h, want) {
			return true
		}
		if h.Name == want.Name {
			holders++
			isLimited = isLimited || h.Limit > 0
		}
	}
	return isLimited && holders >= searchLimit
}

// mustPass reports whether the job is a hotfix that certainly passes h to get want (rule 25).
func (w *world) mustPass(j *job, h *gate.Hold, want gate.Want) bool {
	isPlainTree := h.Scope == gate.Tree && h.Through == "" && h.Unrepaired == nil // no hotfix passes a retry
	onlyKeepsOut := h.IsKept() || isPlainTree
	isIdle := onlyKeepsOut && h.Run != "" && h.Session.IsZero() && h.Limit == 0
	if !isIdle || !j.isLeased() || !w.mayGoThrough(j, indexOfName(h.Name)) {
		return false
	}
	if h.Name == want.Name {
		return !j.has(optLimit)
	}
	return h.Name == searchNames[nameP]
}

// requestBlocks reports whether the rival's request may keep j from want. A frozen one may not (rule 27).
func (w *world) requestBlocks(rival, j *job, want gate.Want) bool {
	if !w.isQueued(rival) || rival.run == j.run {
		return false
	}
	isFrozen := func(theirs gate.Want) bool {
		return w.isFrozenFor(rival, theirs) && w.holdOf(rival.run, indexOfName(theirs.Name)) == nil
	}
	wanted := rival.wants()
	if !rival.isPool() && slices.ContainsFunc(wanted, isFrozen) {
		return false
	}
	isLimited := j.has(optLimit) || rival.has(optLimit)
	return slices.ContainsFunc(wanted, func(theirs gate.Want) bool {
		theirs = atLeastAsStrong(theirs, w.holdOf(rival.run, indexOfName(theirs.Name)))
		competesForSlot := isLimited && theirs.Name == want.Name
		competes := competesForSlot || wantsClash(want, theirs)
		return competes && !isFrozen(theirs)
	})
}

// holdersInTheWay returns the other runs whose holds may keep the job from want.
func (w *world) holdersInTheWay(j *job, want gate.Want) (runs runSet) {
	want = atLeastAsStrong(want, w.holdOf(j.run, indexOfName(want.Name)))
	for _, h := range w.holds() {
		competesForSlot := h.Name == want.Name && (h.Limit > 0 || j.has(optLimit))
		if h.Run != "" && h.Run != j.run.id() && (competesForSlot || wantsClash(heldWant(h), want)) {
			runs.add(indexOfRun(h.Run))
		}
	}
	return runs
}

// waitsForOuterRun reports whether the job cannot be granted before a run around it has finished (rule 28).
func (w *world) waitsForOuterRun(j *job) bool {
	if j.around == 0 {
		return false
	}
	outerHolds := slices.DeleteFunc(w.holds(), func(h *gate.Hold) bool { return !j.around.contains(indexOfRun(h.Run)) })
	free := 0
	for _, want := range j.wants() {
		if !w.holdsBlock(outerHolds, j, atLeastAsStrong(want, w.holdOf(j.run, indexOfName(want.Name)))) {
			free++
		}
	}
	return free < j.namesNeeded()
}

// checkIsCycle runs for a job that is refused as a deadlock. It counts every hold that might be in the way.
func (w *world) checkIsCycle(refused *job) {
	var waitsFor [maxSearchRuns]runSet
	for i := range w.jobs {
		j := &w.jobs[i]
		if j != refused && !w.isQueued(j) {
			continue
		}
		for _, want := range j.wants() {
			waitsFor[j.run] |= w.holdersInTheWay(j, want)
		}
		for outer := range maxSearchRuns {
			if j.around.contains(outer) && !w.waitsForOuterRun(j) {
				waitsFor[outer].add(j.run)
			}
		}
	}
	reached := waitsFor[refused.run]
	for range maxSearchRuns {
		for run := range maxSearchRuns {
			if reached.contains(run) {
				reached |= waitsFor[run]
			}
		}
	}
	if !reached.contains(refused.run) {
		w.report("progress: a deadlock is reported without a cycle" + textIf(refused.around != 0, " (nested)"))
	}
}

// firstToFinish returns the position of a job whose run does not wait and has no job inside it, or -1.
// A deferred request holds up only its own client.
func (w *world) firstToFinish(jobs []job) int {
	var busy runSet
	for _, j := range jobs {
		if !j.isWaiting() || !w.waitsForOuterRun(&j) {
			busy |= j.around
		}
		if w.isQueued(&j) {
			busy.add(j.run)
		}
	}
	return slices.IndexFunc(jobs, func(j job) bool {
		isHeldUp := slices.ContainsFunc(jobs, func(other job) bool { return other.isWaiting() && other.isSameClient(&j) })
		return !busy.contains(j.run) && !j.isWaiting() && !isHeldUp
	})
}

// drain lets each job finish that can, and removes freezes and persistent holds. A job that still
// waits then is deadlocked. The world is of no further use afterwards.
func (w *world) drain() (isDeadlocked bool) {
	path := w.path
	liftedFromWaiter := false
	findingOfDuplicate := ""
	for !w.isPruned && slices.ContainsFunc(w.jobs, func(j job) bool { return j.isWaiting() }) {
		m, exists := w.nextDrainMove()
		if i := slices.IndexFunc(w.jobs, func(j job) bool { return w.isDeferred(&j) }); !exists && i >= 0 {
			// If the others can finish without it, the duplicate is the cause.
			findingOfDuplicate = "duplicate: it waits for ever" + w.stuckDuplicateNote(&w.jobs[i])
			m, exists = moveOnJob(moveClose, i, &w.jobs[i]), true
		}
		if !exists {
			w.found.add(w.deadlockFinding(liftedFromWaiter), path)
			return true
		}
		if m.kind == moveLift && w.table.Peek().RequestOf(w.holds()[m.target].Owner()) != nil {
			liftedFromWaiter = true
		}
		w.do(m)
	}
	if findingOfDuplicate != "" {
		w.found.add(findingOfDuplicate, path)
	}
	return findingOfDuplicate != ""
}

func (w *world) nextDrainMove() (m move, exists bool) {
	if i := w.firstToFinish(w.jobs); i >= 0 {
		return moveOnJob(moveSucceed, i, &w.jobs[i]), true
	}
	if n := slices.Index(w.frozen[:], true); n >= 0 {
		return moveOnName(moveUnfreeze, nameIndex(n)), true
	}
	for i, h := range w.holds() {
		switch {
		case h.Run == "":
			return moveOnHold(moveReopen, i, h), true
		case h.Session.IsZero():
			return moveOnHold(moveLift, i, h), true
		}
	}
	return move{}, false
}

const nestedSinceNote = " (an outer run has become nested since)"

func (w *world) deadlockFinding(liftedFromWaiter bool) string {
	note := cmp.Or(w.askedAgainNote(), w.unawaitedNote())
	if note == "" && slices.ContainsFunc(w.jobs, func(j job) bool { return j.around != 0 }) {
		note = " (nested" + textIf(liftedFromWaiter, ", after a waiting run's hold was lifted") + ")"
	}
	if w.couldFinishWithoutQueue() {
		isNested := note == " (nested)" || note == nestedSinceNote
		if usage := w.runUsage(); isNested && usage.taken != usage.active|usage.holding {
			note = " (nested, after an outer run has finished)"
		}
		return "progress: the queue alone makes a deadlock" + note
	}
	return "progress: a cycle of holds is not refused" + cmp.Or(w.unawaitedNote(), note)
}

// unawaitedNote names the cases in which an outer run waits for a request, and rule 28 does not count that.
func (w *world) unawaitedNote() string {
	for _, j := range w.jobs {
		if !w.isQueued(&j) {
			continue
		}
		isNestedElsewhere := func(other job) bool { return other.run == j.run && other.around&^j.around != 0 }
		if slices.ContainsFunc(w.jobs, isNestedElsewhere) {
			return " (a nested run asks without naming its outer run)"
		}
		isNestedSince := func(outer job) bool { return j.around.contains(outer.run) && outer.around&^j.around != 0 }
		if slices.ContainsFunc(w.jobs, isNestedSince) {
			return nestedSinceNote
		}
		meetsOuterRun := func(want gate.Want) bool { return w.holdersInTheWay(&j, want)&j.around != 0 }
		if slices.ContainsFunc(j.wants(), meetsOuterRun) && !w.waitsForOuterRun(&j) {
			return " (an outer run holds a part of the pool or a slot)"
		}
		worksInside := func(other job) bool { return other.run == j.run && other.isHolding() && other.around != 0 }
		if w.waitsForOuterRun(&j) && slices.ContainsFunc(w.jobs, worksInside) {
			return " (a nested run that holds something waits for its outer run)"
		}
	}
	return ""
}

func (w *world) couldFinishWithoutQueue() bool {
	jobs, holds := slices.Clone(w.jobs), w.holds()
	for len(jobs) > 0 {
		if i := w.firstToFinish(jobs); i >= 0 {
			holds = slices.DeleteFunc(holds, func(h *gate.Hold) bool { return h.Run == jobs[i].run.id() })
			jobs = slices.Delete(jobs, i, i+1)
			continue
		}
		i := slices.IndexFunc(jobs, func(j job) bool { return j.isWaiting() && w.isGrantable(&j, holds, nil) })
		if i < 0 {
			return false
		}
		jobs[i].request = 0
	}
	return true
}
