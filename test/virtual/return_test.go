package virtual

import (
	"slices"
	"testing"
	"time"
)

func TestAMajorityServesWhenItsLastMemberReturns(t *testing.T) {
	runSeeds(t, 1, func(r *round) time.Duration { return r.runWithReturn(r.breakWithoutQuorum) })
}

// These disks are too slow for the promise, and fast enough to take part in an election.
func TestAMajorityServesWhenItReturnsBesideSlowDisks(t *testing.T) {
	runSeeds(t, 1, func(r *round) time.Duration {
		return r.runWithReturn(func(name string) {
			r.slowDown(name, time.Duration(800+r.rng.IntN(4000))*time.Millisecond)
		})
	})
}

// runWithReturn is run for a majority of which one member is cut off at first, mostly the leader. The promise
// counts from its return, while the faults of the others last.
func (r *round) runWithReturn(breakOther func(name string)) time.Duration {
	if r.isOver() {
		return 0
	}
	if i := slices.Index(r.others, r.leader()); i >= 0 {
		r.healthy[0], r.others[i] = r.others[i], r.healthy[0]
	}
	away := r.healthy[0]
	r.setHealthy(false)
	r.burdenTheHealthy()
	r.begins("%s is cut off", away)
	for _, other := range r.followers(away) {
		r.network.cut(away, other)
		r.network.cut(other, away)
	}
	for i := range r.members {
		r.running.Go(func() { r.sendCommands(i) })
	}
	for _, name := range r.others {
		breakOther(name)
	}
	r.sleep(time.Duration(500+r.rng.IntN(12_000)) * time.Millisecond)
	r.connect(away, r.followers(away)...)
	r.begins("none, but %s is back", away)
	r.running.Go(r.watch)
	return r.finish()
}

// breakWithoutQuorum is breakOne without a replacement, which would need a quorum.
func (r *round) breakWithoutQuorum(name string) {
	kind := r.rng.IntN(faultKinds)
	if kind == replacement {
		kind++
	}
	r.breakBy(kind, name)
}
