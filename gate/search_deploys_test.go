package gate_test

import (
	"slices"

	"lockd/gate"
)

// These are the search's checks that deploys never go backward (rules 19 and 31).

// build returns the job's build number, or zero.
func (f jobForm) build() uint64 {
	return uint64(slices.IndexFunc([]options{optBuild1, optBuild2, optBuild3}, f.has) + 1)
}

func (j *job) hasLowerBuildThan(other *job) bool { return j.build() != 0 && j.build() < other.build() }

func (j *job) isHotfix() bool {
	for n := range nameCount {
		matters := func(w gate.Want) bool { return wantsOverlap(w, gate.Want{Name: searchNames[n], Scope: gate.Tree}) }
		if j.through.contains(n) && slices.ContainsFunc(j.wants(), matters) {
			return true
		}
	}
	return false
}

func (j *job) isSafeFrom(other *job) bool { return j.isHotfix() && !other.isHotfix() }

// checkBuild runs for each grant.
func (w *world) checkBuild(j *job) {
	if j.build() != 0 && j.build() < w.builds[j.name] {
		w.report("build: an older build runs after a newer one")
	}
	w.builds[j.name] = max(w.builds[j.name], j.build())
}

// checkSuperseded checks that the job has lost for a good reason.
func (w *world) checkSuperseded(j *job, result gate.Result) {
	if result.SupersededBy == "" {
		if j.build() == 0 || j.build() >= w.builds[j.name] || result.BuildNumber != w.builds[j.name] {
			w.report("build: a build is refused that is not outdated")
		}
		return
	}
	for i := range slices.Backward(w.jobs) { // of a run's jobs, the newest has won
		winner := &w.jobs[i]
		isAlive := winner.isWaiting() || winner.isHolding() || winner.isPerson() || winner.has(optBare)
		if winner == j || winner.run.id() != result.SupersededBy || !isAlive {
			continue
		}
		mayWin := j.has(optLatest) && winner.has(optLatest) && !j.isSafeFrom(winner) && !winner.hasLowerBuildThan(j)
		if j.isGuardedFrom(winner) && !winner.isHotfix() {
			w.report("duplicate: it supersedes the request of another client" +
				textIf(!anyClash(w.claims(winner), w.claims(j)), " (they overlap without a clash)"))
		}
		if mayWin || winner.run == j.run {
			return
		}
	}
	w.report("latest: the wrong job is superseded")
}

// checkLatest runs for a job that was queued or granted.
func (w *world) checkLatest(newer *job, isGranted bool) {
	for _, older := range w.jobs {
		if !newer.has(optLatest) || !older.has(optLatest) || !older.isWaiting() || older.run == newer.run {
			continue
		}
		wantsTheSame := slices.Equal(older.wants(), newer.wants()) && older.has(optSelect) == newer.has(optSelect)
		switch {
		case !wantsTheSame, w.users[older.run] != w.users[newer.run]:
		case newer.hasLowerBuildThan(&older):
			if !newer.isSafeFrom(&older) {
				w.report("latest: the lower build is not superseded")
			}
		case !older.isSafeFrom(newer) && !newer.hasJoined:
			w.report("latest: the older job still waits" + textIf(isGranted, " (the newer one did not wait)"))
		}
	}
}

func (w *world) resetMoves() (list []move) {
	for n := range nameCount {
		if w.builds[n] != 0 {
			list = append(list, moveOnName(moveResetBuild, n))
		}
	}
	return list
}
