package gate_test

import (
	"slices"

	"lockd/gate"
)

// A stateKey lets the search visit each state once. Its parts are hashes, which are summed wherever
// order must not matter.
type stateKey struct {
	// whole is equal for states that differ only in fencing tokens, times, run ids and history.
	whole uint64
	// table is coarser. It picks the states that are worth the cost of checkReload.
	table uint64
}

// spentOptions no longer matter after the grant, or show in the holds and in job.through.
const spentOptions = nameOptions | optFirst | optLatest | optTry | optThrough | optThroughOwn | optShared | optLimit

// A renaming maps each name to the number under which it is hashed.
type renaming [nameCount]uint64

func (r renaming) set(names nameSet) (renamed uint64) {
	for n := range nameCount {
		renamed |= packBools(names.contains(n)) << r[n]
	}
	return renamed
}

func mixWords(words ...uint64) uint64 {
	// The seed is large, so that a small first word cannot cancel it.
	hash := uint64(0xcbf29ce484222325)
	for _, word := range words {
		hash = (hash ^ word) * 0x9e3779b97f4a7c15
		hash ^= hash >> 29
	}
	return hash
}

func packBools(values ...bool) (packed uint64) {
	for i, value := range values {
		if value {
			packed |= 1 << i
		}
	}
	return packed
}

// key returns the state's key. If the scope is symmetric, swapping p/a and p/b does not change it.
func (w *world) key(s *searchScope) stateKey {
	holds := w.holds()
	queue := slices.SortedFunc(w.table.Peek().AllRequests(), gate.QueueOrder)
	keyUnder := func(rename renaming) stateKey {
		key := w.keyUnder(rename, holds, queue)
		if s.has(withCrash) {
			key.whole += w.keyOfDamage(rename)
		}
		return key
	}
	key := keyUnder(renaming{0, 1, 2, 3})
	if !s.isSymmetric() {
		return key
	}
	swapped := keyUnder(renaming{0, 2, 1, 3})
	return stateKey{whole: max(key.whole, swapped.whole), table: max(key.table, swapped.table)}
}

func (w *world) keyUnder(rename renaming, holds []*gate.Hold, queue []*gate.Request) stateKey {
	var runs [noRun + 1]struct {
		holds, rest uint64
		around      runSet
	}
	freezes := mixWords(packBools(w.frozen[:]...)) // a scope with freezes is not symmetric
	key := stateKey{whole: freezes + packBools(w.askedAgain), table: freezes}
	for n, build := range w.builds {
		key.whole += mixWords(rename[n], build)
		key.table += mixWords(rename[n], build)
	}
	for n := range w.minHolds.all {
		key.whole += mixWords(rename[n])
	}
	for _, h := range holds {
		run, n := indexOfRun(h.Run), indexOfName(h.Name)
		runs[run].holds += keyOfHold(h, rename)
		if run != noRun {
			isFenced := h.Token < w.fences[n][exclusiveSlot]
			isReported := w.failed[run][n] && w.table.ReportsPrevious(h.Name)
			runs[run].rest += mixWords(rename[n], packBools(w.failed[run][n], isFenced, isReported))
		}
	}
	for i, request := range queue {
		runs[indexOfRun(request.Run)].rest += keyOfRequest(queue, i)
	}
	for _, j := range w.jobs {
		hash := w.keyOfJob(&j, rename)
		runs[j.run].rest += hash
		runs[j.run].around |= j.around
		if j.isWaiting() && len(queue) == 1 && len(holds) <= 1 { // reload each form of request, in small tables
			key.table += hash + packBools(j.around != 0)
		}
	}
	for i, run := range runs {
		var around uint64
		for outer := range maxSearchRuns {
			if run.around.contains(outer) {
				around += mixWords(runs[outer].holds, runs[outer].rest)
			}
		}
		key.table += mixWords(run.holds)
		key.whole += mixWords(run.holds, run.rest, around, packBools(runIndex(i) == noRun))
	}
	return key
}

func (w *world) keyOfDamage(rename renaming) (hash uint64) {
	for n, d := range w.damage {
		isReported := w.table.ReportsPrevious(searchNames[n])
		hash += mixWords(rename[n], packBools(d.exists, d.exists && d.wasVisited, d.downgraded != 0, isReported))
	}
	return hash
}

func keyOfHold(h *gate.Hold, rename renaming) uint64 {
	var passed nameSet
	for ref := range h.AllThrough {
		passed.add(indexOfName(gate.Name{Kind: gate.Reference, Text: ref}))
	}
	traits := packBools(
		h.Outer != "", h.Session.IsZero(), h.Delay > 0, h.Window != nil, h.HoldFor > 0, h.First && h.HoldFor > 0,
		h.KeepOnFailure > 0, h.UntilSuccess, h.Unrepaired != nil, h.Stopping != nil,
		h.Keep != nil, h.Keep != nil && h.Keep.Failure != "", h.Keep != nil && h.Keep.For > 0,
	)
	user := slices.Index(searchUsers[:], h.User)
	return mixWords(rename[indexOfName(h.Name)], rename.set(passed), uint64(user),
		uint64(h.Mode), uint64(h.Scope), uint64(h.Limit), uint64(h.Slot), traits)
}

func keyOfRequest(queue []*gate.Request, position int) uint64 {
	request := queue[position]
	priority := uint64(request.Place.Turn >> 60) // the lower bits count arrivals
	sharesTurn := position > 0 && request.Place.Turn == queue[position-1].Place.Turn
	traits := packBools(sharesTurn, request.Parked, request.Persistent, request.Deferred)
	return mixWords(uint64(position), priority, traits, uint64(len(request.Nesting.Runs)))
}

func (w *world) keyOfJob(j *job, rename renaming) uint64 {
	var awaited, held, stopping nameSet
	relevant := j.options
	if !j.isWaiting() {
		relevant &^= spentOptions
	} else if !j.has(poolOptions | optBoth) {
		awaited.add(j.name)
	}
	for n := range j.held {
		held.add(n)
	}
	for n := range j.stopping.all {
		stopping.add(n)
	}
	user := uint64(w.users[j.run])
	return mixWords(user, rename.set(awaited), uint64(relevant), rename.set(j.through), rename.set(held),
		rename.set(stopping))
}
