package cluster

import (
	"bytes"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Raft may send one more heartbeat for a leader that has just voted for the next one,
// and the node steps down a moment later. If a member that has not heard of the next
// leader accepts that heartbeat, the two look like a quorum.
func TestALeaderThatVotedForAnotherConfirmsNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		term := old.replica.RaftTerm()
		next, away := c.followers(old)[0], c.followers(old)[1]
		do(t, old, acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)
		c.network.isolate(away.config.ID)
		if err := old.TransferLeadership(within(t, 5*time.Second), next.config.ID); err != nil {
			t.Fatal(err)
		}
		for !next.IsLeader() {
			time.Sleep(10 * time.Millisecond)
		}
		late := old.leadership.Begin(term)
		defer old.leadership.StepDown(late)

		do(t, next, release("run-1", "k"), gate.Released)
		do(t, next, acquire("run-2", "k"), gate.Acquired)
		c.network.heal()
		c.network.cut(next.config.ID, away.config.ID)
		c.network.cut(away.config.ID, next.config.ID)
		go func() {
			name := []byte(old.config.ID)
			var answer raft.AppendEntriesResponse
			err := old.parts().Transport.AppendEntries(away.env.ID, raft.ServerAddress(away.env.ID), &raft.AppendEntriesRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: name, Addr: name}, Term: term,
			}, &answer)
			if err != nil || !answer.Success {
				t.Errorf("the heartbeat was refused: %+v, %v", answer, err)
			}
		}()
		holder, err := late.Read(within(t, 100*time.Millisecond), replica.ReadRequest{Encoded: []byte("k")})
		if err == nil && string(holder.Answer) != "run-2" {
			t.Errorf("the former leader says that %s holds the lock", holder.Answer)
		}
	})
}

// one is a batch of one command, as it leaves the queue.
func one(cmd *gate.Command) (batch *batcher.Batch, came chan batcher.Result) {
	came = make(chan batcher.Result, 1)
	p := &batcher.Proposal{Command: cmd, Encoded: fsm.AppendCommand(nil, cmd)}
	p.Done = func(_ int, v batcher.Result) { came <- v }
	queue := batcher.New(time.Now, nil, nil)
	queue.Put(p)
	batch, _ = queue.Next(batcher.NewWindow(true), nil)
	return batch, came
}

// If leadership is lost and won again within a moment, the node sees one change. A
// command that was proposed in the first term then enters the log in the second, where
// the node that sent it may have given it up already.
func TestCommandThatEntersTheLogInALaterTermIsNotApplied(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		former := leader.leadership.Current()
		over := make(chan struct{})
		former.Go(func() { <-over }) // delays the later term
		defer close(over)
		next := c.followers(leader)[0]
		for _, way := range [][2]*Node{{leader, next}, {next, leader}} {
			if err := way[0].TransferLeadership(within(t, 5*time.Second), way[1].config.ID); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		batch, came := one(acquire("run-1", "k"))
		leader.proposer.Send(router.Leader{Self: former}, batch)
		wantError(t, (<-came).Err, env.ErrNotApplied)
		if view, _ := leader.replica.View(); view.Size().Holds > 0 {
			t.Error("the command was applied")
		}
	})
}

// A command of an earlier term may open a session while the leader starts its timers.
func TestSessionThatBeginsWhileALeaderStartsItsTimersEnds(t *testing.T) {
	config := alone(t, t.TempDir())
	started := make(chan *Node, 1)
	begin := sync.OnceFunc(func() {
		n := <-started
		private := acquire("run-1", "k")
		private.Op.(*gate.Acquire).TTL = 100 * time.Millisecond
		go n.replica.CommitCommand(private) // which reads the clock, too
		for held := false; !held; runtime.Gosched() {
			view, _ := n.replica.View()
			held = len(view.Lock(key("k")).Holders) > 0
		}
	})
	config.Clock = func() time.Time {
		if bytes.Contains(debug.Stack(), []byte("leader.(*timers).start(")) {
			begin()
		}
		return time.Now()
	}
	n, stop := startAlone(t, config)
	defer stop()
	started <- n
	second := waitFor(gate.SessionID{}, "run-2", "k", time.Minute)
	second.Op.(*gate.Acquire).TTL = time.Minute
	if reply := late(t, do(t, n, second, gate.Queued), 5*time.Second); reply.Result.Code != gate.Acquired {
		t.Errorf("%+v", reply.Result)
	}
}
