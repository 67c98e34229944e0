package e2e

import (
	"net/http"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

func TestFollowersForwardTheClientIDAndANewLeaderKnowsIt(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	followers := c.Followers()
	own, other := newCaller(t, c).only(followers[0]), newCaller(t, c).only(followers[1])
	own.clientID, other.clientID = "00000000000000a1", "00000000000000b2"
	acquire := func(session string) api.LockAcquire {
		return api.LockAcquire{Ref: "r", RunID: "task", Session: session}
	}
	own.acquireLock(acquire(own.openSession(time.Minute)))

	duplicate := acquire(other.openSession(time.Minute))
	if p := other.refused(api.CodeOccupied, "/v1/locks/acquire", duplicate); !p.SameRun {
		t.Errorf("%+v", p)
	}
	if p := other.refused(api.CodeNotHeld, "/v1/locks/release", api.LockRelease{Ref: "r", RunID: "task"}); !p.SameRun {
		t.Errorf("%+v", p)
	}
	duplicate.Wait, duplicate.Poll = api.Duration(time.Minute), new(api.Duration(0))
	waits := func() {
		t.Helper()
		if queued := read[api.QueuedAnswer](other.post(http.StatusAccepted, "/v1/locks/acquire", duplicate)); !queued.SameRun {
			t.Errorf("%+v", queued)
		}
	}
	waits()

	c.Leader().Kill()
	c.Leader()
	c.AwaitReady(followers...)
	own.acquireLock(acquire(own.openSession(time.Minute)))
	waits()
	own.releaseLock("r", "task")
	if got := other.acquireLock(duplicate); got.Session != duplicate.Session {
		t.Errorf("%+v", got)
	}
}

func TestAFollowerSaysWhichBrokenRunIsStopping(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c).only(c.Followers()[0])
	session := k.openSession(time.Minute)
	token := k.acquireLock(api.LockAcquire{Ref: "r", RunID: "job", Session: session}).Locks[0].Token
	k.post(http.StatusOK, "/v1/locks/break", api.LockBreak{Ref: "r", Token: token, Reason: "it hangs"})
	next := api.LockAcquire{Ref: "r", Persistent: true, RunID: "next"}
	if p := k.refused(api.CodeOccupied, "/v1/locks/acquire", next); p.Conflicts[0].Holders[0].StoppingRunID != "job" {
		t.Errorf("%+v", p)
	}
	k.refused(api.CodeNotHeld, "/v1/locks/release", api.LockRelease{Ref: "r", RunID: "job", Token: token})
	k.acquireLock(next)
}
