package cluster

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"lockd/gate"
)

func TestAcquireThroughAnyNodeGivesTheSameAnswer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		first := do(t, leader, acquire("run-1", "k"), gate.Acquired)
		for _, n := range c.nodes {
			again := do(t, n, acquire("run-1", "k"), gate.Acquired)
			if got, want := again.Result.Grants[0].Token, first.Result.Grants[0].Token; got != want || !again.Result.Reentrant {
				t.Errorf("%s: token %d, want %d, reentrant", n.config.ID, got, want)
			}
			if again.Index <= first.Index {
				t.Errorf("%s: index %d is not after %d", n.config.ID, again.Index, first.Index)
			}
			other := do(t, n, acquire("run-2", "k"), gate.Occupied)
			if got := other.Result.Conflicts[0].Holders[0].Run; got != "run-1" {
				t.Errorf("%s: occupied by %q", n.config.ID, got)
			}
			if got := holder(t, n, "k"); got != "run-1" {
				t.Errorf("%s: holder %q", n.config.ID, got)
			}
		}
	})
}

func TestManyCommandsAtOnceAreAllAnswered(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		answers := make(chan error)
		for i := range 3000 {
			n := c.nodes[c.members[i%3]]
			go func() {
				_, err := n.Do(within(t, 10*time.Second), acquire("run", string(rune('a'+i%26))))
				answers <- err
			}()
		}
		for range 3000 {
			if err := <-answers; err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestMinorityAnswersNoLeaderAndTheMajorityLosesNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		session := openSession(t, old, 10*time.Second)
		do(t, old, acquire("run-1", "k"), gate.Acquired)
		c.network.isolate(old.config.ID)
		time.Sleep(2 * old.config.Timing.Lease)

		began := time.Now()
		_, err := old.Do(t.Context(), acquire("run-2", "other"))
		wantError(t, err, ErrNoLeader)
		_, _, err = old.Read(t.Context(), []byte("k"))
		wantError(t, err, ErrNoLeader)
		_, err = keepalive(t, old, session)
		wantError(t, err, ErrNoLeader)
		if took := time.Since(began); took > 3*old.config.Timing.LeaderWait+time.Second {
			t.Errorf("the minority took %s to say so", took)
		}

		next := c.newLeader(old)
		if got := holder(t, next, "k"); got != "run-1" {
			t.Errorf("holder %q", got)
		}
		do(t, next, acquire("run-2", "k"), gate.Occupied)
	})
}

func TestDeposedLeaderConfirmsNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		session := openSession(t, old, time.Minute)
		do(t, old, acquire("run-1", "k"), gate.Acquired)
		// Requests still go out, but no answer comes back: the old leader leads
		// on for as long as its lease, and must not serve.
		for _, f := range c.followers(old) {
			c.network.cut(f.config.ID, old.config.ID)
		}
		for old.IsLeader() {
			if _, _, err := old.Read(within(t, 20*time.Millisecond), []byte("k")); err == nil {
				t.Fatal("a read was confirmed without any answer")
			}
			ctx := within(t, 20*time.Millisecond)
			if _, err := old.Keepalive(ctx, gate.Caller{}, []gate.SessionID{session}); err == nil {
				t.Fatal("a keepalive was acknowledged without any answer")
			}
		}
	})
}

func TestCommandInFlightWhenTheLeaderIsLostHasAnUnknownOutcome(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		c.network.isolate(old.config.ID)
		_, err := old.Do(t.Context(), acquire("run-1", "k"))
		wantError(t, err, ErrOutcomeUnknown)
	})
}

func TestCommandWithSeqIsResentUntilItsAnswerIsKnown(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		follower := c.followers(leader)[0]
		session := openSession(t, follower, time.Minute)
		cmd := acquire("run-1", "k")
		cmd.Session, cmd.Seq = session, 1

		c.network.loseAnswersFor(500 * time.Millisecond)
		reply := do(t, follower, cmd, gate.Acquired)
		if reply.Result.Reentrant {
			t.Error("the resent command took effect a second time")
		}
	})
}

func TestCommandThatDidNotReachTheLeaderIsRepeated(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		follower := c.followers(old)[0]
		c.network.isolate(old.config.ID)
		// The follower does not know yet; the link refuses, which is harmless.
		do(t, follower, acquire("run-1", "k"), gate.Acquired)
	})
}

func TestFailoverTakesLessThanTwoSeconds(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		began := time.Now()
		c.network.isolate(old.config.ID)
		do(t, c.followers(old)[0], acquire("run-1", "k"), gate.Acquired)
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("failover took %s", took)
		}
	})
}

func TestCommandAbandonedInTheQueueWasNotApplied(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		c.network.isolate(old.config.ID)
		time.Sleep(2 * old.config.Timing.Lease)
		ctx := within(t, 100*time.Millisecond)
		_, err := old.Do(ctx, acquire("run-1", "k"))
		wantError(t, err, ErrNoLeader)
		wantError(t, err, ctx.Err())
	})
}

// submitted is one call of done.
type submitted struct {
	nth   int
	reply *Reply
	err   error
}

// submit has the node apply the commands; the channel gets every call of done.
func submit(ctx context.Context, n *Node, cmds ...*gate.Command) <-chan submitted {
	calls := make(chan submitted, 2*len(cmds))
	n.Submit(ctx, cmds, func(nth int, reply *Reply, err error) { calls <- submitted{nth, reply, err} })
	return calls
}

func TestCommandsSubmittedTogetherShareALogEntry(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		for _, n := range c.nodes {
			var cmds []*gate.Command
			for i := range 500 {
				cmds = append(cmds, acquire(fmt.Sprintf("run-%d", i), fmt.Sprintf("%s-%d", n.config.ID, i)))
			}
			calls := submit(t.Context(), n, cmds...)
			entries, seen := make(map[uint64]bool), make(map[int]bool)
			for range cmds {
				s := <-calls
				if s.err != nil || s.reply.Result.Code != gate.Acquired || s.reply.Result.Run != fmt.Sprintf("run-%d", s.nth) {
					t.Fatalf("%s: command %d: %+v, %v", n.config.ID, s.nth, s.reply, s.err)
				}
				entries[s.reply.Index], seen[s.nth] = true, true
			}
			if len(seen) != len(cmds) || len(entries) > 2 {
				t.Errorf("%s: %d commands answered from %d entries", n.config.ID, len(seen), len(entries))
			}
		}
	})
}

func TestASubmittedRequestThatWaitsIsAnsweredTwice(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		session := openSession(t, leader, time.Hour)
		for _, n := range c.nodes {
			do(t, leader, acquire("run-1", "k"), gate.Acquired)
			calls := submit(t.Context(), n, acquire("run-1", "free"), waitFor(session, "run-2", "k", time.Hour))
			for range 2 {
				if s := <-calls; s.err != nil || s.nth == 1 && s.reply.Result.Code != gate.Queued {
					t.Fatalf("%+v: %v", s.reply, s.err)
				}
			}
			time.Sleep(10 * time.Second)
			if len(calls) != 0 {
				t.Fatal("answered while the key is held")
			}
			do(t, leader, release("run-1", "k"), gate.Released)
			if s := <-calls; s.nth != 1 || s.err != nil || s.reply.Result.Code != gate.Acquired {
				t.Errorf("%s: %+v: %v", n.config.ID, s.reply, s.err)
			}
			do(t, leader, releaseIn(session, "run-2", "k"), gate.Released)
		}
	})
}

func TestAClosedReplyGetsNoLateReply(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		session := openSession(t, leader, time.Hour)
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		ctx, cancel := context.WithCancel(t.Context())
		closed := submit(ctx, leader, waitFor(session, "run-2", "k", time.Hour))
		(<-closed).reply.Close()
		ended := submit(ctx, leader, waitFor(session, "run-3", "k", time.Hour))
		<-ended
		cancel()
		synctest.Wait()
		if waiting := leader.waiters.Len(); waiting != 0 {
			t.Errorf("%d still wait", waiting)
		}
		do(t, leader, release("run-1", "k"), gate.Released)
		do(t, leader, releaseIn(session, "run-2", "k"), gate.Released)
		synctest.Wait()
		if len(closed)+len(ended) != 0 {
			t.Error("a second call came")
		}
	})
}

func TestSubmittedCommandsOutliveTheirLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		session := openSession(t, old, time.Hour)
		follower := c.followers(old)[0]
		c.network.isolate(old.config.ID)
		var cmds []*gate.Command
		for i := range 20 {
			cmd := acquire("run", fmt.Sprint("k", i))
			cmd.Session, cmd.Seq = session, uint64(i+1)
			cmds = append(cmds, cmd)
		}
		calls := submit(t.Context(), follower, cmds...)
		for range cmds {
			if s := <-calls; s.err != nil || s.reply.Result.Code != gate.Acquired || s.reply.Result.Reentrant {
				t.Fatalf("command %d: %+v, %v", s.nth, s.reply, s.err)
			}
		}
	})
}

func TestEachSubmittedCommandGetsItsOwnError(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		calls := submit(t.Context(), old, acquire("", "no run"), acquire("run", "k"))
		for range 2 {
			if s := <-calls; s.nth == 0 {
				wantError(t, s.err, ErrInvalid)
			} else if s.err != nil {
				t.Error(s.err)
			}
		}
		c.network.isolate(old.config.ID)
		time.Sleep(2 * old.config.Timing.Lease)
		began := time.Now()
		calls = submit(t.Context(), old, acquire("run", "a"), acquire("run", "b"))
		for range 2 {
			wantError(t, (<-calls).err, ErrNoLeader)
		}
		if took := time.Since(began); took > old.config.Timing.LeaderWait+time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

func TestShutdownAnswersSubmittedCommands(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		session := openSession(t, leader, time.Hour)
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		node := c.followers(leader)[0]
		calls := submit(t.Context(), node, waitFor(session, "run-2", "k", time.Hour))
		<-calls
		c.stop(node.config.ID)
		if s := <-calls; s.reply == nil {
			t.Errorf("%v", s.err)
		} else {
			wantError(t, s.reply.Err, ErrShuttingDown)
		}
		wantError(t, (<-submit(t.Context(), node, acquire("run", "x"))).err, ErrShuttingDown)
	})
}

func TestCommandsKeepTheirClient(t *testing.T) {
	client := "10.0.0.1"
	if got := ClientOf(WithClient(context.Background(), client)); got != client {
		t.Errorf("got %v", got)
	}
	if got := ClientOf(context.Background()); got != "" {
		t.Errorf("got %v of no client", got)
	}
}
