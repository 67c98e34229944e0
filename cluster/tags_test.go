package cluster

import (
	"testing"
	"time"

	"lockd/cluster/internal/replica"
	"lockd/gate"
)

func TestACommandWhoseAnswerIsLostGetsItFromTheLog(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		follower, session := c.followers(leader)[0], openSession(t, leader, time.Hour)
		must(t, follower.CatchUp(t.Context()))
		c.network.loseAnswersFor(1500 * time.Millisecond)
		if do(t, follower, acquire("run-1", "k"), gate.Acquired).Result.Reentrant {
			t.Error("the command was applied twice")
		}
		queued := do(t, follower, waitFor(session, "run-2", "k", time.Minute), gate.Queued)
		do(t, leader, release("run-1", "k"), gate.Released)
		if reply := late(t, queued, 5*time.Second); reply.Result.Code != gate.Acquired {
			t.Errorf("the waiting request: %+v", reply.Result)
		}
	})
}

// The connection breaks while the command is on its way, and the leader stays.
func TestACommandThatWasGivenUpAndSentAgainIsAppliedOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		follower := c.followers(leader)[0]
		must(t, follower.CatchUp(t.Context()))
		hold := func(d time.Duration) {
			c.network.mu.Lock()
			defer c.network.mu.Unlock()
			c.network.holdCommands = d
		}
		hold(5 * time.Second)
		time.AfterFunc(time.Millisecond, func() { hold(0) })
		c.network.loseAnswersFor(time.Millisecond)
		do(t, follower, acquire("run-1", "k"), gate.Acquired)
		do(t, follower, release("run-1", "k"), gate.Released)
		time.Sleep(10 * time.Second)
		if got := holder(t, leader, "k"); got != "" {
			t.Errorf("the first copy has arrived late, and %s holds the key again", got)
		}
	})
}

func TestACommandThatASnapshotMayContainHasAnUnknownOutcome(t *testing.T) {
	inTunedCluster(t, func(c *Config) { c.TrailingLogs = replica.MinTrailingLogs }, func(t *testing.T, c *testCluster) {
		old := c.leader()
		follower, other := c.followers(old)[0], c.followers(old)[1]
		time.Sleep(2 * time.Second)
		do(t, follower, acquire("run-1", "k"), gate.Acquired)
		answered := make(chan error, 1)
		go func() { _, err := follower.Do(t.Context(), release("run-1", "k")); answered <- err }()
		time.Sleep(latency / 2)
		c.network.isolate(follower.config.ID)
		time.Sleep(10 * time.Millisecond)
		must(t, old.TransferLeadership(t.Context(), other.config.ID))
		for range 10 {
			do(t, other, release("run-2", "other"), gate.NotHeld)
		}
		must(t, other.parts().Raft.Snapshot().Error())
		c.network.heal()
		wantError(t, <-answered, ErrOutcomeUnknown)
		if follower.parts().Transport.Installing.Load() == nil || holder(t, other, "k") != "" {
			t.Error("the follower got no snapshot with the release")
		}
	})
}
