package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/raftstore"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"lockd/test/testenv"
)

// slowDisk is a node's log and votes on a disk that can be slow, or stand still.
type slowDisk struct {
	raft.LogStore
	raft.StableStore
	sync, stalledUntil atomic.Int64
}

func (d *slowDisk) setSync(took time.Duration) { d.sync.Store(int64(took)) }
func (d *slowDisk) stall(long time.Duration)   { d.stalledUntil.Store(time.Now().Add(long).UnixNano()) }

// write takes the time of thirds/3 fsyncs. A vote is three writes here, and four fsyncs in a data directory.
func (d *slowDisk) write(thirds int64) {
	time.Sleep(time.Duration(d.sync.Load() * thirds / 3))
	time.Sleep(time.Until(time.Unix(0, d.stalledUntil.Load())))
}

// IsMonotonic has raft delete the whole log when it installs a snapshot, as in a data directory.
func (d *slowDisk) IsMonotonic() bool { return true }

func (d *slowDisk) StoreLogs(entries []*raft.Log) error {
	d.write(3)
	return d.LogStore.StoreLogs(entries)
}

func (d *slowDisk) Set(key, value []byte) error {
	if string(key) == "disk probe" { // one write, which costs as much as a whole vote
		d.write(8)
	}
	d.write(4)
	return d.StableStore.Set(key, value)
}

func (d *slowDisk) SetUint64(key []byte, value uint64) error {
	d.write(4)
	return d.StableStore.SetUint64(key, value)
}

// slowCluster is a cluster whose nodes have slowDisks, and clients that keep it busy.
type slowCluster struct {
	*testCluster
	disks map[raft.ServerID]*slowDisk
	calls atomic.Int64
	// handOvers counts the attempts, also those that fail.
	handOvers atomic.Int64
}

func inSlowCluster(t *testing.T, test func(t *testing.T, c *slowCluster)) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newSlowCluster(t, 3)
		c.run(func() {
			time.Sleep(2 * time.Second)
			test(t, c)
			for _, d := range c.disks {
				d.setSync(0)
			}
		})
	})
}

func newSlowCluster(t *testing.T, voters int) *slowCluster {
	c := &slowCluster{disks: map[raft.ServerID]*slowDisk{n1: {}, n2: {}, n3: {}}}
	c.testCluster = newTestCluster(t, voters, func(config *Config) {
		d := c.disks[raft.ServerID(config.ID)]
		d.LogStore, d.StableStore = config.Stores.Log, config.Stores.Stable
		config.Stores = &raftstore.Stores{Log: d, Stable: d, Snapshots: config.Stores.Snapshots}
		count := func(_ hclog.Level, message string, _ ...any) (exclude bool) {
			if strings.Contains(message, "handing over leadership") {
				c.handOvers.Add(1)
			}
			return false
		}
		config.Logger = hclog.New(&hclog.LoggerOptions{Name: config.ID, Output: t.Output(), TimeFormat: "05.000", Exclude: count})
	})
	return c
}

// work has two clients at each node take and release keys for that long, without a session.
// It reports each call that fails or gets a wrong answer.
func (c *slowCluster) work(long time.Duration, nodes ...*Node) (wait func()) {
	var clients sync.WaitGroup
	end := time.Now().Add(long)
	for _, n := range nodes {
		for range 2 {
			clients.Go(func() {
				for time.Now().Before(end) {
					name := fmt.Sprint("k", c.calls.Add(2))
					c.want(n, acquire(name, name), gate.Acquired)
					c.want(n, release(name, name), gate.Released)
					time.Sleep(5 * time.Millisecond)
				}
			})
		}
	}
	return clients.Wait
}

func (c *slowCluster) want(n *Node, cmd *gate.Command, code gate.Code) {
	if reply, err := n.Do(context.Background(), cmd); err != nil || reply.Result.Code != code ||
		reply.Result.Reentrant {
		c.t.Errorf("%s: %T: %+v, %v", n.env.ID, cmd.Op, reply, err)
	}
}

// keepAlive opens a session of 5 s, and renews it through each node in turn until stop is called.
func (c *slowCluster) keepAlive(nodes ...*Node) (stop func()) {
	id, over := openSession(c.t, nodes[0], 5*time.Second), make(chan struct{})
	var client sync.WaitGroup
	client.Go(func() {
		for i := 0; ; i++ {
			n, began := nodes[i%len(nodes)], time.Now()
			if lease, err := keepalive(c.t, n, id); err != nil || !lease.Alive || time.Since(began) > 3*time.Second {
				c.t.Errorf("keepalive at %s: %+v, %v, after %v", n.env.ID, lease, err, time.Since(began))
				return
			}
			select {
			case <-over:
				return
			case <-time.After(300 * time.Millisecond):
			}
		}
	})
	return func() { close(over); client.Wait() }
}

// all returns the leader and then the followers.
func (c *slowCluster) all() []*Node {
	leader := c.leader()
	return append([]*Node{leader}, c.followers(leader)...)
}

func (c *slowCluster) wantTerm(term uint64) {
	c.t.Helper()
	c.wantTermOf(slices.Collect(maps.Values(c.nodes)), term)
}

func (c *slowCluster) wantTermOf(nodes []*Node, term uint64) {
	c.t.Helper()
	for _, n := range nodes {
		if now := n.replica.RaftTerm(); now != term {
			c.t.Errorf("%s is in term %d, want %d", n.env.ID, now, term)
		}
	}
}

// kill ends a node as kill -9 does. The others learn that its port refuses connections.
func (c *slowCluster) kill(n *Node) {
	c.network.isolate(n.config.ID)
	c.network.refuse(n.config.ID)
	var others []string
	for _, other := range c.followers(n) {
		others = append(others, other.config.ID)
	}
	c.network.reportStop(n.config.ID, others...)
}

// awaitLeader returns the first of nodes to serve as the leader, and how long that took.
func (c *slowCluster) awaitLeader(nodes ...*Node) (*Node, time.Duration) {
	c.t.Helper()
	for began := time.Now(); time.Since(began) < 2*time.Minute; time.Sleep(time.Millisecond) {
		for _, n := range nodes {
			if n.IsLeader() {
				return n, time.Since(began)
			}
		}
	}
	c.t.Fatal("no leader")
	return nil, 0
}

func TestSlowDisksFailNoCallAndStartNoElection(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	const ms = time.Millisecond
	for _, syncs := range [][3]time.Duration{ // the leader's first
		{350 * ms, 350 * ms, 350 * ms}, {2000 * ms, 2000 * ms, 2000 * ms}, {0, 700 * ms, 0}, {0, 2000 * ms, 2000 * ms},
		{2000 * ms, 2000 * ms, 0}, {900 * ms, 500 * ms, 500 * ms},
	} {
		t.Run(fmt.Sprint(syncs), func(t *testing.T) {
			inSlowCluster(t, func(t *testing.T, c *slowCluster) {
				nodes := c.all()
				defer c.wantTerm(nodes[0].replica.RaftTerm())
				defer c.keepAlive(nodes...)()
				for i, n := range nodes {
					c.disks[n.env.ID].setSync(syncs[i])
				}
				wait := c.work(15*time.Second, nodes...)
				time.Sleep(14 * time.Second)
				for i, m := range nodes[0].Status(t.Context()).Members {
					if want := time.Duration(c.disks[raft.ServerID(m.ID)].sync.Load()); m.Sync != want ||
						m.NotReady != "" || m.Stalled > 0 {
						t.Errorf("member %d has an fsync of %v: %+v", i, want, m)
					}
				}
				wait()
			})
		})
	}
}

func TestHoldersKeepTheirLocksWhileAllDisksStandStill(t *testing.T) {
	for _, leaderFirstBy := range []time.Duration{0, 50 * time.Millisecond, time.Second} {
		inSlowCluster(t, func(t *testing.T, c *slowCluster) {
			nodes := c.all()
			defer c.wantTerm(nodes[0].replica.RaftTerm())
			defer c.keepAlive(nodes...)()
			do(t, nodes[0], acquire("run-1", "k"), gate.Acquired)
			c.disks[nodes[0].env.ID].stall(90 * time.Second)
			answers := make(chan error, 2)
			for _, name := range []string{"in the log", "in the queue"} {
				go func() { _, err := nodes[0].Do(t.Context(), acquire("run-2", name)); answers <- err }()
				time.Sleep(leaderFirstBy / 2)
				synctest.Wait()
			}
			c.disks[nodes[1].env.ID].stall(90*time.Second - leaderFirstBy)
			c.disks[nodes[2].env.ID].stall(90*time.Second - leaderFirstBy)
			time.Sleep(80*time.Second - leaderFirstBy)
			if err := errors.Join(<-answers, <-answers); !errors.Is(err, ErrOutcomeUnknown) ||
				!errors.Is(err, ErrStalled) {
				t.Errorf("the commands: %v", err)
			}
			for _, n := range nodes {
				if got := holder(t, n, "k"); got != "run-1" || n.Ready() == nil || n.Hung() != nil ||
					n.Alive(within(t, time.Second)) != nil {
					t.Errorf("%s: held by %q; ready: %v; hung: %v", n.env.ID, got, n.Ready(), n.Hung())
				}
			}
			if c.handOvers.Load() > 0 {
				t.Error("the leader has tried to hand over to a node whose disk stands still, too")
			}
			began := time.Now()
			do(t, nodes[1], acquire("run-2", "after"), gate.Acquired)
			if took := time.Since(began); took > 11*time.Second {
				t.Errorf("a command that came 10 s before the end of the stall took %v", took)
			}
		})
	}
}

// The keepalives of a follower's clients share one message.
func TestAnExpiryThatWaitsForTheDiskHoldsUpNoOtherKeepalive(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		late, punctual := openSession(t, nodes[0], time.Second), openSession(t, nodes[0], time.Minute)
		for _, d := range c.disks {
			d.stall(20 * time.Second)
		}
		time.Sleep(2 * time.Second)
		go func() { _, _ = keepalive(t, nodes[1], late) }()
		if lease, err := keepalive(t, nodes[1], punctual); err != nil || !lease.Alive {
			t.Errorf("%+v, %v", lease, err)
		}
		time.Sleep(20 * time.Second)
	})
}

func TestALeaderWhoseDiskAloneIsSlowHandsOver(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	for _, took := range []time.Duration{100 * time.Millisecond, 700 * time.Millisecond, 2 * time.Second} {
		inSlowCluster(t, func(t *testing.T, c *slowCluster) {
			nodes := c.all()
			defer c.wantTerm(nodes[0].replica.RaftTerm() + 1)
			defer c.keepAlive(nodes...)()
			c.disks[nodes[0].env.ID].setSync(took)
			defer c.work(10*time.Second, nodes...)()
			if _, after := c.awaitLeader(nodes[1:]...); after > 3*time.Second {
				t.Errorf("with an fsync of %v, another node leads after %v", took, after)
			}
		})
	}
}

func TestALeaderWhoseDiskAloneHangsHandsOverAndServesThroughTheNext(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	for name, write := range map[string]func(*Node){
		"a command":           func(n *Node) { _, _ = n.Do(context.Background(), acquire("run-1", "k")) },
		"a change of members": func(n *Node) { n.parts().Raft.AddNonvoter(n4, n4, 0, 0) }, // raft's main loop waits for it
	} {
		t.Run(name, func(t *testing.T) {
			inSlowCluster(t, func(t *testing.T, c *slowCluster) {
				nodes := c.all()
				old := nodes[0]
				defer c.keepAlive(nodes...)()
				c.disks[old.env.ID].stall(time.Minute)
				go write(old)
				if _, after := c.awaitLeader(nodes[1:]...); after > 3*time.Second {
					t.Errorf("another node leads after %v", after)
				}
				c.work(5*time.Second, nodes...)()
				if err := old.Ready(); err == nil || !strings.Contains(err.Error(), "disk") || old.IsLeader() {
					t.Errorf("ready: %v; leads: %t", err, old.IsLeader())
				}
				if got := old.Status(t.Context()).LeaderID; got != c.leader().config.ID {
					t.Errorf("its status names the leader %q", got)
				}
				time.Sleep(time.Minute)
				must(t, old.Ready())
			})
		})
	}
}

func TestALostLeaderIsReplacedAndEachCallGetsItsTrueAnswer(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	const ms = time.Millisecond
	for _, x := range []struct {
		silent                  bool
		sync, roundTrip, within time.Duration
	}{
		{false, 0, 0, 50 * ms}, {false, 40 * ms, 0, 500 * ms}, {true, 0, 0, 1400 * ms}, {true, 40 * ms, 0, 2000 * ms},
		{false, 500 * ms, 300 * ms, 6000 * ms}, {false, 1000 * ms, 0, 9000 * ms},
	} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			for offset := range 8 { // each at another moment of a commit
				inSlowCluster(t, func(t *testing.T, c *slowCluster) {
					nodes := c.all()
					term := nodes[0].replica.RaftTerm()
					for _, d := range c.disks {
						d.setSync(x.sync)
					}
					c.network.extra.Store(int64(x.roundTrip / 2))
					wait := c.work(time.Second+4*x.sync, nodes[1:]...)
					time.Sleep(500*ms + 3*x.sync + time.Duration(offset)*(x.sync/8+700*time.Microsecond))
					if x.silent {
						c.network.isolate(nodes[0].config.ID)
					} else {
						c.kill(nodes[0])
					}
					if next, after := c.awaitLeader(nodes[1:]...); after > x.within ||
						next.replica.RaftTerm() != term+1 {
						t.Errorf("term %d follows %d after %v", next.replica.RaftTerm(), term, after)
					}
					wait()
				})
			}
		})
	}
}

// A vote then takes longer than raft's election timeout, on one side or on both.
func TestOneElectionIsEnoughWithAnFsyncOfTwoSeconds(t *testing.T) {
	for _, slow := range [][]int{{1}, {2}, {1, 2}} {
		inSlowCluster(t, func(t *testing.T, c *slowCluster) {
			nodes := c.all()
			defer c.wantTermOf(nodes[1:], nodes[0].replica.RaftTerm()+1)
			for _, i := range slow {
				c.disks[nodes[i].env.ID].setSync(2 * time.Second)
			}
			c.kill(nodes[0])
			do(t, nodes[1], acquire("run-1", "k"), gate.Acquired)
		})
	}
}

// Both followers got the leader's last message at the same time, and messages take no time. So the
// order of their steps is up to the scheduler.
func TestFollowersThatLoseTheirLeaderInTheSameMomentDoNotSplitTheVote(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		c.network.extra.Store(int64(-latency))
		for range 200 {
			nodes := c.all()
			term := nodes[0].replica.RaftTerm()
			c.kill(nodes[0])
			if next, _ := c.awaitLeader(nodes[1:]...); next.replica.RaftTerm() != term+1 {
				t.Fatalf("term %d follows %d", next.replica.RaftTerm(), term)
			}
			c.stop(nodes[0].config.ID)
			c.network.heal()
			c.start(nodes[0].config.ID)
			time.Sleep(time.Second)
		}
	})
}

// The voter's write takes longer than the first campaign waits.
func TestTheElectionTimeoutGrowsAfterAFailedElection(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		term := nodes[0].replica.RaftTerm()
		for _, n := range nodes[1:] {
			c.disks[n.env.ID].setSync(7 * time.Second)
		}
		c.kill(nodes[0])
		if next, _ := c.awaitLeader(nodes[1:]...); next.replica.RaftTerm() < term+2 {
			t.Errorf("the first election, of term %d, was long enough", next.replica.RaftTerm())
		}
	})
}

// The former leader says for ever that it is busy, and the only other voter misses the first request.
func TestAnElectionOutlastsALostRequestForAVote(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		c.disks[nodes[0].env.ID].stall(time.Minute)
		c.network.cut(nodes[1].config.ID, nodes[2].config.ID)
		must(t, nodes[0].TransferLeadership(t.Context(), nodes[1].config.ID))
		time.Sleep(100 * time.Millisecond)
		c.network.heal()
		if _, after := c.awaitLeader(nodes[1:]...); after > 2*time.Second {
			t.Errorf("a leader after %v", after)
		}
		time.Sleep(time.Minute)
	})
}

func TestLeadershipIsTransferredUnderLoadOnSlowDisks(t *testing.T) {
	for offset := range 4 {
		inSlowCluster(t, func(t *testing.T, c *slowCluster) {
			nodes := c.all()
			for _, d := range c.disks {
				d.setSync(1600 * time.Millisecond)
			}
			defer c.work(6*time.Second, nodes...)()
			time.Sleep(4*time.Second + time.Duration(offset)*400*time.Millisecond)
			must(t, nodes[0].TransferLeadership(t.Context(), nodes[1].config.ID))
		})
	}
}

func TestAStopThatOneFollowerAloneReportsDeposesNoLeader(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		defer c.wantTerm(nodes[0].replica.RaftTerm())
		c.network.cut(nodes[0].config.ID, nodes[1].config.ID)
		c.network.reportStop(nodes[0].config.ID, nodes[1].config.ID)
		time.Sleep(time.Minute)
		c.network.heal()
		time.Sleep(time.Second)
		must(t, nodes[1].Ready())
	})
}

func TestAClusterIsFoundedAndJoinedOnSlowDisksAndLongLinks(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newSlowCluster(t, 1)
		for _, d := range c.disks {
			d.setSync(500 * time.Millisecond)
		}
		c.network.extra.Store(int64(150 * time.Millisecond))
		c.run(func() {
			leader := c.leader()
			for _, id := range []string{n2, n3} {
				c.start(id)
				c.change(&membership.Join{ID: id, Nonce: 7})
			}
			time.Sleep(20 * time.Second)
			c.wantTerm(2)
			c.work(5*time.Second, c.nodes[n2], c.nodes[n3], leader)()
			for _, m := range c.nodes[n2].Status(t.Context()).Members {
				if m.Suffrage != "voter" || !m.Healthy || m.ID != n2 &&
					m.RoundTrip.Round(10*time.Millisecond) != 300*time.Millisecond {
					t.Errorf("%+v", m)
				}
			}
		})
	})
}

func TestAFollowerThatReturnsGetsItsEntriesAtOnce(t *testing.T) {
	for _, needsSnapshot := range []bool{false, true} {
		inTunedCluster(t, func(c *Config) { c.TrailingLogs = 100 }, func(t *testing.T, c *testCluster) {
			leader := c.leader()
			away, other := c.followers(leader)[0].config.ID, c.followers(leader)[1].config.ID
			c.stop(away)
			for i := range 200 {
				do(t, leader, acquire("run-1", fmt.Sprint(i)), gate.Acquired)
			}
			if needsSnapshot {
				must(t, leader.parts().Raft.Snapshot().Error())
			}
			time.Sleep(21 * time.Second)
			if got := leader.Health().Reachable; got != 2 {
				t.Errorf("%d voters can acknowledge", got)
			}
			back, began := c.start(away), time.Now()
			for back.Ready() != nil {
				time.Sleep(time.Millisecond)
			}
			ready := time.Since(began)
			c.stop(other)
			do(t, leader, acquire("run-1", "k"), gate.Acquired)
			if took := time.Since(began) - ready; ready > 300*time.Millisecond || took > 50*time.Millisecond {
				t.Errorf("ready after %v; then a command took %v", ready, took)
			}
		})
	}
}

func TestASlowFollowerKeepsUpWithAFastLeader(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		c.disks[nodes[1].env.ID].setSync(700 * time.Millisecond)
		for i := range 5000 {
			do(t, nodes[0], release("run-1", fmt.Sprint(i)), gate.NotHeld)
			time.Sleep(500 * time.Microsecond)
		}
		began := time.Now()
		must(t, nodes[1].CatchUp(t.Context()))
		if took := time.Since(began); took > 1500*time.Millisecond {
			t.Errorf("the follower is %v behind", took)
		}
	})
}

func TestLeadershipGoesOnlyToVotersThatHaveCaughtUp(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		leader, behind := nodes[0], nodes[1]
		defer c.wantTerm(leader.replica.RaftTerm())
		c.disks[n4] = new(slowDisk)
		c.start(n4)
		c.change(&membership.Join{ID: n4, Nonce: 7})
		c.disks[behind.env.ID].stall(10 * time.Second)
		wait := c.work(8*time.Second, leader)
		for range 4 {
			time.Sleep(time.Second)
			for id, want := range map[string]string{n4: "has no vote", behind.config.ID: ""} {
				if err := nodes[2].TransferLeadership(t.Context(), id); !errors.Is(err, ErrTransferFailed) ||
					!strings.Contains(err.Error(), want) {
					t.Errorf("to %s: %v", id, err)
				}
			}
		}
		wait()
		time.Sleep(5 * time.Second)
	})
}

// The first entries after the snapshot take so long that they are sent twice. The entry before them is
// then neither the follower's last one nor in its log.
func TestASlowFollowerGoesOnAfterASnapshot(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		leader, away := c.all()[0], c.all()[1].config.ID
		c.stop(away)
		c.work(time.Second, leader)()
		withoutTrail := leader.parts().Raft.ReloadableConfig()
		withoutTrail.TrailingLogs = 0
		must(t, leader.parts().Raft.ReloadConfig(withoutTrail))
		must(t, leader.parts().Raft.Snapshot().Error())
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		c.disks[raft.ServerID(away)].setSync(700 * time.Millisecond)
		back := c.start(away)
		time.Sleep(3 * time.Second)
		sent := back.parts().Transport.Installing.Load()
		time.Sleep(3 * time.Second)
		if sent == nil || back.parts().Transport.Installing.Load() != sent || back.Ready() != nil ||
			back.replica.Applied() != leader.replica.Applied() {
			t.Errorf("snapshots %p and %p; applied %d; ready: %v", sent, back.parts().Transport.Installing.Load(), back.replica.Applied(),
				back.Ready())
		}
	})
}
