package cluster

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/cluster/internal/compare"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// inCheckedCluster runs the test with a cluster whose nodes end if their lock table is wrong.
// wrong returns those that did.
func inCheckedCluster(t *testing.T, test func(t *testing.T, c *testCluster, wrong func() []string)) {
	var mu sync.Mutex
	var ended []string
	tune := func(config *Config) {
		id, network := config.ID, config.Link.(*memLink).network
		config.OnFatal = func(err error) {
			if !errors.Is(err, ErrTableWrong) || !strings.Contains(err.Error(), "lockctl member replace "+id[:2]+"`") {
				t.Errorf("%s: fatal: %v", id, err)
			}
			network.isolate(id)
			mu.Lock()
			defer mu.Unlock()
			ended = append(ended, id)
		}
	}
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) {
		test(t, c, func() []string {
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(ended)
		})
	})
}

// damaged returns a snapshot of the table after one more command, which no other node has.
func damaged(t *testing.T, n *Node, run string) io.ReadCloser {
	t.Helper()
	table := fsm.New(fsm.Config{})
	must(t, table.Restore(snapshotOf(t, n.parts().FSM)))
	_, index := table.Hash()
	command := fsm.AppendCommand(nil, acquire(run, "damage"))
	table.Apply(&raft.Log{Index: index, Data: fsm.AppendBatch(nil, &fsm.Batch{Commands: [][]byte{command}})})
	return snapshotOf(t, table)
}

func snapshotOf(t *testing.T, table *fsm.FSM) io.ReadCloser {
	t.Helper()
	store := raft.NewInmemSnapshotStore()
	sink, err := store.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
	must(t, err)
	taken, err := table.Snapshot()
	must(t, err)
	must(t, taken.Persist(sink))
	_, file, err := store.Open(sink.ID())
	must(t, err)
	return file
}

// damage changes the node's table while it runs.
func damage(t *testing.T, n *Node) { must(t, n.parts().FSM.Restore(damaged(t, n, "damaged"))) }

// restartDamaged restarts the node with a damaged snapshot on its disk: there, run holds a lock.
func (c *testCluster) restartDamaged(id, run string) {
	c.t.Helper()
	n := c.nodes[id]
	must(c.t, n.parts().Raft.Snapshot().Error())
	file := damaged(c.t, n, run)
	c.stop(id)
	latest, err := c.stores[id].Snapshots.List()
	must(c.t, err)
	m := latest[0]
	sink, err := c.stores[id].Snapshots.Create(m.Version, m.Index, m.Term, m.Configuration, m.ConfigurationIndex, n.config.Transport)
	must(c.t, err)
	_, err = io.Copy(sink, file)
	must(c.t, errors.Join(err, sink.Close()))
	c.start(id)
}

// wantRefused checks that the node grants no lock, and says whose tables differ.
func wantRefused(t *testing.T, n *Node, names string) {
	t.Helper()
	_, err := n.Do(t.Context(), acquire("run-9", "refused"))
	wantError(t, err, ErrTablesDiffer)
	if !strings.Contains(err.Error(), names) || !strings.Contains(err.Error(), "lockctl member replace") {
		t.Errorf("%s: %v", n.env.ID, err)
	}
}

func TestANodeWithAWrongTableEndsForGood(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			inCheckedCluster(t, func(t *testing.T, c *testCluster, wrong func() []string) {
				n := c.leader()
				if role == "follower" {
					n = c.followers(n)[0]
				}
				do(t, n, acquire("run-1", "k"), gate.Acquired)
				time.Sleep(2 * (compare.Interval + compare.Delay))
				damage(t, n)
				time.Sleep(2 * (compare.Interval + compare.Delay))
				if got := wrong(); !slices.Equal(got, []string{n.config.ID}) {
					t.Fatalf("%v ended, want %s", got, n.env.ID)
				}
				c.stop(n.config.ID)
				c.network.heal()
				do(t, c.leader(), acquire("run-2", "other"), gate.Acquired)

				config := n.config
				config.Transport, config.Link = c.network.join(config.ID)
				_, err := Start(config)
				wantError(t, err, ErrTableWrong)
			})
		})
	}
}

// After a start the majority may be those whose data was lost.
func TestNothingIsGrantedIfANodeDiffersFromItsStart(t *testing.T) {
	inCheckedCluster(t, func(t *testing.T, c *testCluster, wrong func() []string) {
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
		c.restartDamaged(n3, "run-3")
		time.Sleep(3 * time.Second)
		leader := c.leader()
		for _, n := range c.nodes {
			wantRefused(t, n, "n3")
		}
		for _, m := range leader.Status(t.Context()).Members {
			want := TableAgrees
			switch {
			case m.ID == leader.config.ID:
				want = ""
			case m.ID == n3, leader.config.ID == n3:
				want = TableDiffers
			}
			if m.Table != want {
				t.Errorf("at %s: the table of %s %s", leader.env.ID, m.ID, m.Table)
			}
		}
		do(t, leader, release("run-1", "k"), gate.Released)
		c.stop(n3)
		time.Sleep(3 * time.Second)
		wantRefused(t, c.leader(), "n3")

		c.change(&membership.Replace{Name: "n3"})
		time.Sleep(3 * time.Second)
		do(t, c.leader(), acquire("run-2", "k"), gate.Acquired)
		c.start(n3) // a majority and the operator are against it now
		time.Sleep(10 * time.Second)
		if got := wrong(); !slices.Equal(got, []string{n3}) {
			t.Errorf("%v ended", got)
		}
	})
}

func TestAllTablesDiffer(t *testing.T) {
	for _, right := range []string{n1, n2, n3} {
		t.Run(right, func(t *testing.T) {
			inCheckedCluster(t, func(t *testing.T, c *testCluster, wrong func() []string) {
				do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
				for _, id := range c.members {
					if id != right {
						c.restartDamaged(id, id)
						c.leader()
					}
				}
				time.Sleep(3 * time.Second)
				wantRefused(t, c.leader(), "n1, n2, n3")
				for _, id := range c.members {
					if id != right {
						must(t, c.leader().TransferLeadership(t.Context(), id))
						wantRefused(t, c.leader(), "n")
						c.change(&membership.Replace{Name: id})
						time.Sleep(3 * time.Second)
					}
				}
				leader := c.leader()
				if got := leader.config.ID; got != right {
					t.Errorf("%s leads, want %s", got, right)
				}
				do(t, leader, acquire("run-2", "damage"), gate.Acquired)
				if got := wrong(); got != nil {
					t.Errorf("%v ended", got)
				}
			})
		})
	}
}

// Only the third node can tell which of two is wrong.
func TestTwoNodesThatDifferWaitForTheThird(t *testing.T) {
	inCheckedCluster(t, func(t *testing.T, c *testCluster, wrong func() []string) {
		leader := c.leader()
		damagedNode, silent := c.followers(leader)[0], c.followers(leader)[1]
		time.Sleep(3 * time.Second)
		c.network.isolate(silent.config.ID)
		time.Sleep(time.Second)
		damage(t, damagedNode)
		time.Sleep(3 * time.Second)
		wantRefused(t, c.leader(), "")
		if got := wrong(); got != nil {
			t.Errorf("%v ended", got)
		}
		c.network.heal()
		time.Sleep(3 * time.Second)
		if got := wrong(); !slices.Equal(got, []string{damagedNode.config.ID}) {
			t.Errorf("%v ended", got)
		}
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
	})
}

// A majority that was not there before proves nothing.
func TestANodeThatNeverStoppedStaysIfTheOthersComeBackWithOtherTables(t *testing.T) {
	inCheckedCluster(t, func(t *testing.T, c *testCluster, wrong func() []string) {
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
		time.Sleep(3 * time.Second)
		c.restartDamaged(n2, "lost")
		c.leader()
		c.restartDamaged(n3, "lost")
		time.Sleep(10 * time.Second)
		wantRefused(t, c.leader(), "n1")
		if got := wrong(); got != nil {
			t.Errorf("%v ended", got)
		}
	})
}

// otherRelease is a node that computes other hashes.
type otherRelease struct{ *Node }

func (n otherRelease) Serve(ctx context.Context, kind byte, payload []byte, reply func([]byte, bool)) {
	if kind == rpc.KindHash {
		reply([]byte{rpc.StatusOK, fsm.HashVersion + 1, 7, 7}, true)
		return
	}
	n.Node.Serve(ctx, kind, payload, reply)
}

func TestNodesThatComputeOtherHashesAreNotCompared(t *testing.T) {
	inCheckedCluster(t, func(t *testing.T, c *testCluster, wrong func() []string) {
		c.network.serve(n2, otherRelease{c.nodes[n2]})
		c.network.serve(n3, otherRelease{c.nodes[n3]})
		time.Sleep(10 * time.Second)
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
		for _, m := range c.nodes[n1].Status(t.Context()).Members {
			if m.Table != "" {
				t.Errorf("the table of %s %s", m.ID, m.Table)
			}
		}
		if got := wrong(); got != nil {
			t.Errorf("%v ended", got)
		}
	})
}

func TestADisputeOutlastsRestartsAndGrantsNoWaitingRequest(t *testing.T) {
	inCheckedCluster(t, func(t *testing.T, c *testCluster, _ func() []string) {
		held := acquire("run-1", "k")
		held.Session = openSession(t, c.leader(), 20*time.Second)
		do(t, c.leader(), held, gate.Acquired)
		do(t, c.leader(), waitFor(openSession(t, c.leader(), time.Hour), "run-2", "k", time.Hour), gate.Queued).Close()
		c.restartDamaged(n3, "run-3")
		time.Sleep(3 * time.Second)
		for _, id := range []string{n3, n2, n1} {
			c.stop(id)
		}
		c.start(n1)
		c.start(n2)
		wantRefused(t, c.leader(), "n3")
		_, err := c.leader().Do(t.Context(), release("run-1", "k"))
		wantError(t, err, ErrTablesDiffer)
		time.Sleep(time.Minute)
		during := holder(t, c.leader(), "k")
		c.change(&membership.Replace{Name: "n3"})
		time.Sleep(30 * time.Second)
		if after := holder(t, c.leader(), "k"); during != "run-1" || after != "run-2" {
			t.Errorf("held by %q during the dispute and by %q after it", during, after)
		}
	})
}
