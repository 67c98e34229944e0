package replica

import (
	"testing"
	"time"
)

func TestATableIsAsFreshAsTheLastAppliedCommitIndex(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	applied, term, begun := uint64(0), uint64(3), uint64(3)
	f := &freshness{term: func() uint64 { return term }}
	f.applied = func() (uint64, uint64) { return applied, begun }
	check := func(what string, want time.Time) {
		t.Helper()
		if got := f.at(); !got.Equal(want) {
			t.Errorf("%s: as of %v, want %v", what, got, want)
		}
	}
	check("at the start", time.Time{})
	f.heard(3, 0, at(1))
	check("a heartbeat says nothing", time.Time{})
	f.heard(2, 5, at(2))
	check("a former leader says nothing", time.Time{})
	f.heard(3, 5, at(3))
	f.heard(3, 6, at(4))
	check("not applied yet", time.Time{})
	applied = 5
	check("applied", at(3))
	f.heard(3, 5, at(5))
	check("nothing new", at(5))
	f.confirmed(at(4))
	check("never back", at(5))
	f.heard(4, 5, at(6))
	check("a new leader may know of fewer commits", at(5))
	applied, begun = 9, 4
	check("its term has begun", at(6))
}
