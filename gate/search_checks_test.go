package gate_test

import (
	"cmp"
	"reflect"
	"slices"

	"lockd/gate"
)

// These are the search's checks of safety. A finding names its circumstances in parentheses, so that
// a known cause does not hide a new cause of the same symptom.

const findingLostLock = "exclusion: a job has lost its lock unawares"

func (w *world) report(finding string) {
	if !w.isPruned {
		w.found.add(finding, w.path)
	}
}

func textIf(applies bool, text string) string {
	if applies {
		return text
	}
	return ""
}

func (w *world) askedAgainNote() string {
	return textIf(w.askedAgain, " (a run has asked again while it waited)")
}

func (w *world) movedNote() string {
	return textIf(w.hasChangedThrough, " (a running job was restarted with another through)")
}

func (j *job) noSessionNote() string { return textIf(j.has(optBare), " (no session)") }

// checkState runs after each move.
func (w *world) checkState() {
	w.checkWaiters()
	for i := range w.jobs {
		for n := range w.jobs[i].held {
			w.checkExclusion(&w.jobs[i], n)
		}
	}
	w.checkStoppingHolds()
	w.forgetDowngrades()
	w.checkFences()
	w.checkFailuresAreKept()
	w.checkTrackRecords()
}

// checkGrant runs for each name of a grant, before the job believes in it.
func (w *world) checkGrant(j *job, grant gate.Grant, isReentrant bool) {
	n := indexOfName(grant.Name)
	want := beliefIn(grant).Want
	isNew := w.holdOf(j.run, n).At == w.now
	startsWork := isNew || j.isLeased()
	if startsWork && w.isFrozenFor(j, want) {
		w.report("freeze: new work starts" + cmp.Or(w.askedAgainNote(), j.noSessionNote()))
	}
	if isNew && !isReentrant {
		w.checkPassedFailures(j, want)
	}
	w.checkOtherClients(j, want)
	if startsWork && !w.worksUnder(j.run, want) {
		w.checkBrokenNames(j, beliefIn(grant))
	}
	if isNew && !isReentrant {
		w.checkToldOfDamage(j, grant)
	}
	isRetry := !j.isPerson() && w.failed[j.run][n]
	if isRetry && grant.Failed == nil && grant.Previous == nil {
		w.report("kept: the retry is not told" + textIf(grant.Mode == gate.Shared, " (shared)"))
	}
}

// checkStart runs after the first response to an acquire.
func (w *world) checkStart(j *job, result gate.Result) {
	isNewGrant := result.Code == gate.Acquired && !result.Reentrant
	if isNewGrant || result.Code == gate.Queued {
		w.checkLatest(j, isNewGrant)
	}
	if result.SameRun {
		w.checkIsDuplicate(j)
	}
	if result.Code == gate.Deadlock {
		w.checkIsCycle(j)
	}
}

func (w *world) checkLease(j *job, atOnce bool) {
	for n := range j.held {
		if h := w.holdOf(j.run, n); j.isLeased() && h.Session != j.session && h.Session.IsZero() {
			w.report("exclusion: a job with a lease is given a persistent hold" + textIf(atOnce, " at once"))
		}
	}
}

// checkExclusion checks rule 1 for one belief.
func (w *world) checkExclusion(j *job, n nameIndex) {
	mine := j.beliefs[n]
	if h := w.holdOf(j.run, n); h == nil || h.Token != mine.token {
		w.report(findingLostLock)
	}
	holders := 1
	for _, other := range w.jobs {
		if other.run == j.run {
			continue
		}
		if other.stopping[n].token != 0 && other.beliefs[n].token == 0 {
			holders++
		}
		for _, theirs := range other.held {
			if theirs.Name == mine.Name {
				holders++
			}
			if !wantsClash(mine.Want, theirs.Want) {
				continue
			}
			if j.has(optBare) {
				looksIdle := other.has(optBare) && !w.failed[other.run][indexOfName(theirs.Name)]
				w.report("exclusion: two jobs hold (no session" +
					textIf(w.failed[j.run][n] && !looksIdle, ", a retry") + ")")
			} else if !other.has(optBare) { // otherwise the other job's check reports it
				w.report("exclusion: two jobs hold")
			}
		}
	}
	if mine.limit > 0 && holders > searchLimit {
		w.report("exclusion: above the limit")
	}
}

// isFrozenFor reports whether a freeze must keep the job from want (rule 27).
func (w *world) isFrozenFor(j *job, want gate.Want) bool {
	for n := range nameCount {
		if !w.frozen[n] || w.mayGoThrough(j, n) {
			continue
		}
		freeze := gate.Want{Name: searchNames[n], Scope: gate.Tree}
		if wantsOverlap(freeze, want) && !w.continuesWork(j, want, freeze) {
			return true
		}
	}
	return false
}

func (w *world) mayGoThrough(j *job, n nameIndex) bool {
	return j.through.contains(n) && w.users[j.run] == userOps
}

// continuesWork reports whether the job's run, or a run around it, already works under the freeze.
func (w *world) continuesWork(j *job, want, freeze gate.Want) bool {
	for _, other := range w.jobs {
		isRelated := other.run == j.run || j.around.contains(other.run)
		if !isRelated || !other.isLeased() || w.users[other.run] != w.users[j.run] {
			continue
		}
		for n, b := range other.held {
			asksAgain := other.run == j.run && b.Want == want
			treeCounts := !j.isPool() || asksAgain
			worksAbove := treeCounts && wantsOverlap(b.Want, freeze)
			if worksAbove || coveredNames(freeze).contains(n) {
				return true
			}
		}
	}
	return false
}

// failuresInTheWay returns the holds of other runs that keep a failure and conflict with want.
func (w *world) failuresInTheWay(j *job, want gate.Want) (list []*gate.Hold) {
	for run := range maxSearchRuns {
		for n := range nameCount {
			if run == j.run || !w.failed[run][n] {
				continue
			}
			if h := w.holdOf(run, n); h != nil && wantsClash(heldWant(h), want) {
				list = append(list, h)
			}
		}
	}
	return list
}

// checkPassedFailures checks that only a hotfix passes a kept failure (rule 25).
func (w *world) checkPassedFailures(j *job, want gate.Want) {
	for _, h := range w.failuresInTheWay(j, want) {
		if !j.through.contains(indexOfName(h.Name)) {
			w.report("kept: a job gets in without naming it" + cmp.Or(w.movedNote(), w.askedAgainNote()))
		} else if w.users[j.run] != userOps {
			isOwnTree := h.Scope == gate.Tree && h.User == searchUsers[w.users[j.run]]
			w.report("kept: a job gets in without the rule break" + textIf(isOwnTree, " (its user's tree)"))
		}
	}
}

// mustKeepFailure reports whether a failure must be kept on n once the job has finished (rule 24).
func (w *world) mustKeepFailure(j *job, n nameIndex, how moveKind) bool {
	switch {
	case w.failed[j.run][n]:
		return how != moveSucceed
	case how != moveFail && how != moveCrash:
		return false
	case j.has(optKeep) && j.opensSession():
		return true
	}
	h := w.holdOf(j.run, n) // another command of the run may have asked to keep the hold
	if h == nil {
		return false
	}
	isExtended := h.Keep != nil && j.isLeased()
	return isExtended || h.KeepOnFailure > 0
}

func (w *world) checkFailuresAreKept() {
	for run := range maxSearchRuns {
		for n := range nameCount {
			if w.failed[run][n] && w.holdOf(run, n) == nil && !w.isToBeKept(run, n) {
				w.report("kept: lifted without a success, a person or time")
				w.failed[run][n] = false
			}
		}
	}
}

// slotTokens holds a fencing token for each slot of a name, and one for an exclusive holder.
type slotTokens [searchLimit + 1]uint64

const exclusiveSlot = searchLimit

func (seen slotTokens) refuses(slot int, token uint64) bool {
	if slot == exclusiveSlot {
		return token < slices.Max(seen[:])
	}
	return token < max(seen[slot], seen[exclusiveSlot])
}

// checkFences lets each run write to the storage behind each name that it covers (rule 15).
func (w *world) checkFences() {
	tokens := w.writersTokens()
	for range 2 { // in the second round, each run writes after all others
		for run := range maxSearchRuns {
			for n, seen := range w.fences {
				for slot, token := range tokens[run][n] {
					if token != 0 && seen.refuses(slot, token) {
						w.report("fence: a holder is refused" + w.fenceNote(run))
					}
					w.fences[n][slot] = max(seen[slot], token)
				}
			}
		}
	}
}

// writersTokens returns the best fencing token that each run can show for each name.
func (w *world) writersTokens() (tokens [maxSearchRuns][nameCount]slotTokens) {
	for _, j := range w.jobs {
		for held, b := range j.held {
			for n := range nameCount {
				best := &tokens[j.run][n]
				if b.Mode == gate.Exclusive && coveredNames(b.Want).contains(n) {
					best[exclusiveSlot] = max(best[exclusiveSlot], b.token)
				} else if b.limit > 0 && n == held {
					best[b.slot] = b.token
				}
			}
		}
	}
	return tokens
}

func (w *world) fenceNote(run runIndex) string {
	for _, j := range w.jobs {
		if j.has(optBare) && j.isHolding() {
			return j.noSessionNote()
		}
	}
	starts, askedForTree := 0, false
	for _, m := range w.path {
		if m.isStart() && m.run == run {
			starts++
			askedForTree = askedForTree || m.name == nameP
		}
	}
	return textIf(askedForTree && starts > 1, " (by its own run's later token)")
}

// dueVerdict returns what the history must record for a job that is about to finish (rule 29).
func (w *world) dueVerdict(j *job, n nameIndex, how moveKind) gate.Verdict {
	b := j.beliefs[n]
	isReader := b.Mode == gate.Shared && b.limit == 0
	isRepair := slices.ContainsFunc(w.failuresInTheWay(j, b.Want), func(h *gate.Hold) bool { return h.Name == b.Name })
	if !j.isLeased() || isReader || isRepair {
		return 0
	}
	switch how {
	case moveSucceed:
		return gate.Succeeded
	case moveFail, moveFailNoKeep, moveCrash:
		return gate.Failed
	}
	return 0
}

// checkSpan checks the history's entry for a finished job (rule 30). It returns the recorded verdict,
// so that checkTrackRecords does not report a wrong verdict a second time.
func (w *world) checkSpan(j *job, n nameIndex, due gate.Verdict) gate.Verdict {
	b := j.beliefs[n]
	spans, _ := w.table.Peek().Spans(gate.SpanQuery{Name: b.Name, Reader: searchUsers[userCI], Most: 9, Since: w.now})
	i := slices.IndexFunc(spans, func(s gate.Span) bool { return s.Token == b.token })
	isListed := i >= 0 && spans[i].Run == j.run.id() && spans[i].Want == b.Want
	if !isListed || (spans[i].Kind == gate.SpanJob) != j.isLeased() {
		w.report("history: a job is missing or wrong")
		return due
	}
	if spans[i].Verdict != due {
		w.report("history: a wrong verdict" + textIf(b.limit > 0, " (limit)"))
	}
	return spans[i].Verdict
}

func (w *world) checkTrackRecords() {
	for n, want := range w.records {
		got := w.table.Peek().TrackRecord(searchNames[n])
		if got.SucceededAt != want.SucceededAt || got.Failures != want.Failures {
			w.report("history: the last success or the failures are wrong")
		}
	}
}

// checkReload passes the table's records through a Loader, as a restore does. Package fsm tests
// their encoding.
func (w *world) checkReload() {
	loaded := w.table.Copy()
	if loaded.Check() != nil {
		w.report("snapshot: it does not load")
		return
	}
	content := func(v *gate.View) []any {
		return []any{
			v.Hash(), slices.Collect(v.AllHolds()), slices.Collect(v.AllRequests()), slices.Collect(v.AllFreezes()),
			slices.Collect(v.AllTrackRecords()), slices.Collect(v.AllSpanChunks()), slices.Collect(v.Timers(w.now)),
		}
	}
	if !reflect.DeepEqual(content(w.table.Snapshot()), content(loaded.Snapshot())) {
		w.report("snapshot: it differs")
	}
}
