package election

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestADetectorWaitsForTheLatestLeaderOrCandidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var changed bool
		d := NewDetector(time.Second, func() { changed = true })
		for _, step := range []struct {
			what     string
			happens  func()
			waitsFor raft.ServerID
			changes  bool
		}{
			{"a candidate", func() { d.Electing("a", 2) }, "a", true},
			{"another one wins", func() { d.Heard("b", 2) }, "b", true},
			{"its next heartbeat", func() { d.Heard("b", 2) }, "b", false},
			{"the loser asks for a vote", func() { d.Electing("a", 2) }, "b", false},
			{"a second leader of the term", func() { d.Heard("c", 2) }, "b", false},
			{"a former leader", func() { d.Heard("c", 1) }, "b", false},
			{"a follower stops", func() { d.Lost("a") }, "b", false},
			{"silence", func() { time.Sleep(time.Second) }, "", false},
			{"the leader is back", func() { d.Heard("b", 2) }, "b", true},
			{"the leader stops", func() { d.Lost("b") }, "", true},
		} {
			changed = false
			step.happens()
			var waitsFor raft.ServerID
			if s := d.State(); s.IsWaiting() {
				waitsFor = s.Member
			}
			if waitsFor != step.waitsFor || changed != step.changes {
				t.Errorf("%s: it waits for %q, and reports a change: %t", step.what, waitsFor, changed)
			}
		}
	})
}

func TestADoubtedLeaderIsFollowedAndMayBeReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDetector(time.Hour, func() {})
		d.Heard("a", 2)
		d.Doubt("a", 2, time.Second)
		d.Heard("a", 2)
		if s := d.State(); !s.IsWaiting() || s.Trusts() || s.Opposes("b", 3) || !s.Opposes("a", 4) {
			t.Errorf("in doubt: %+v", s)
		}
		time.Sleep(time.Second)
		if s := d.State(); !s.Trusts() || !s.Opposes("b", 3) {
			t.Errorf("after the doubt: %+v", s)
		}
		d.Doubt("a", 2, time.Second)
		if d.Heard("b", 3); !d.State().Trusts() {
			t.Error("the next leader is doubted, too")
		}
	})
}
