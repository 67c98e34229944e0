package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"

	"lockd/test/testenv"
)

const later3 = "n3-00000033" // takes the place of n3

// inGrowingCluster runs the test with a cluster that begins with one voter.
func inGrowingCluster(t *testing.T, test func(t *testing.T, c *testCluster)) {
	inClusterOf(t, 1, func(*Config) {}, test)
}

// removed returns the ids that have left the cluster, so that the node has advice for them.
func (n *Node) removed() []string {
	var ids []string
	for m := range n.Members().All() {
		if strings.Contains(n.RemovalAdvice(m.ID), "`lockctl member ") {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// change has a node of the cluster apply the operation, as an operator does who tries again.
func (c *testCluster) change(op membership.Op) {
	c.t.Helper()
	for range 100 {
		c.restartCrashed()
		for _, n := range c.followers(nil) {
			result, err := n.ChangeMembers(within(c.t, 10*time.Second), op)
			if err == nil && result.Code == membership.Accepted {
				return
			}
			if err == nil {
				c.t.Fatalf("%T refused: %s", op, result.Message)
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("%T: no result", op)
}

// join starts a node and makes it a member.
func (c *testCluster) join(id string) *Node {
	c.t.Helper()
	n := c.start(id)
	c.change(&membership.Join{ID: id, Nonce: 7})
	return n
}

// members describes the members in their order: (n2) has no vote.
func (n *Node) describeMembers() string {
	var all []string
	for _, s := range n.replica.Servers() {
		if s.Suffrage == raft.Voter {
			all = append(all, string(s.ID))
		} else {
			all = append(all, "("+string(s.ID)+")")
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// await waits until the leader has these members.
func (c *testCluster) await(want ...string) *Node {
	c.t.Helper()
	got := ""
	for range 1000 {
		leader := c.leader()
		if got = leader.describeMembers(); got == strings.Join(want, " ") {
			return leader
		}
		time.Sleep(20 * time.Millisecond)
	}
	c.t.Fatalf("after 20 s the members are %s, want %s", got, want)
	return nil
}

func TestAMemberThatJoinsWaitsForALeaderAndKeepsItsLog(t *testing.T) {
	inGrowingCluster(t, func(t *testing.T, c *testCluster) {
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
		n := c.start(n2)
		time.Sleep(time.Minute)
		if term, servers := n.replica.RaftTerm(), n.replica.Servers(); term > 0 || len(servers) > 0 {
			t.Errorf("it began term %d with the members %v", term, servers)
		}
		c.change(&membership.Join{ID: n2, Nonce: 7})
		c.await("("+n2+")", n1)
		do(t, n, acquire("run-2", "other"), gate.Acquired)
		must(t, n.CatchUp(t.Context()))
		c.stop(n2)
		n = c.start(n2)
		if n.parts().Raft.LastIndex() == 0 || len(n.replica.Servers()) != 2 {
			t.Errorf("after a restart its log ends at %d; members %v", n.parts().Raft.LastIndex(), n.replica.Servers())
		}
		if got := holder(t, n, "k"); got != "run-1" {
			t.Errorf("held by %q", got)
		}
	})
}

func TestAnotherMachineCannotJoinWithAUsedID(t *testing.T) {
	inGrowingCluster(t, func(t *testing.T, c *testCluster) {
		c.join(n2)
		leader := c.await("("+n2+")", n1)
		for _, join := range []struct {
			id      string
			nonce   uint64
			refused bool
		}{
			{n2, 7, false},
			{n2, 8, true},
			{n3, 8, false},
			{"n2-0000000a", 8, false}, // only the leader knows whether it may replace n2
		} {
			if got := leader.JoinRefusal(join.id, join.nonce); (got != "") != join.refused {
				t.Errorf("%s with %d: %q", join.id, join.nonce, got)
			}
		}
	})
}

func TestAClusterGrowsFromOneVoterToThree(t *testing.T) {
	inGrowingCluster(t, func(t *testing.T, c *testCluster) {
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
		c.join(n2)
		time.Sleep(time.Minute)
		c.await("("+n2+")", n1)
		c.change(&membership.Join{ID: n3, Nonce: 7})
		time.Sleep(time.Minute)
		c.await("("+n2+")", "("+n3+")", n1)
		c.start(n3)
		c.await(n1, n2, n3)

		status := c.nodes[n3].Status(t.Context())
		for _, m := range status.Members {
			if m.State != membership.Voter || !m.Healthy {
				t.Errorf("%+v", m)
			}
		}
		must(t, c.nodes[n3].TransferLeadership(within(t, 5*time.Second), "n2"))
		if leader := c.leader(); leader.config.ID != n2 {
			t.Errorf("%s leads", leader.env.ID)
		}
		c.stop(n1)
		if got := holder(t, c.leader(), "k"); got != "run-1" {
			t.Errorf("held by %q", got)
		}
	})
}

// With two voters the loss of one ends the other's leadership, after the lease.
func TestAPromotionIsTakenBackIfItStalls(t *testing.T) {
	inGrowingCluster(t, func(t *testing.T, c *testCluster) {
		c.join(n2)
		c.change(&membership.Join{ID: n3, Nonce: 7}) // and it does not start
		leader := c.await("("+n2+")", "("+n3+")", n1)
		time.Sleep(time.Second)
		term := leader.replica.RaftTerm()
		c.network.isolate(n2)
		must(t, leader.parts().Raft.AddVoter(n2, n2, 0, time.Second).Error())
		time.Sleep(time.Second)
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		if now := leader.replica.RaftTerm(); now != term || leader.describeMembers() != "("+n2+") ("+n3+") "+n1 {
			t.Errorf("term %d after %d, members %s", now, term, leader.describeMembers())
		}
		c.network.heal()
		c.start(n3)
		c.await(n1, n2, n3)
	})
}

// underLoad calls test while clients at the given nodes lock and unlock. No operation may fail.
func underLoad(t *testing.T, nodes []*Node, test func()) {
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for i, n := range nodes {
		clients.Go(func() {
			run, count := fmt.Sprint("run-", i), 0
			for ; ctx.Err() == nil; count++ {
				for _, cmd := range []*gate.Command{acquire(run, run), release(run, run)} {
					if _, err := n.Do(t.Context(), cmd); err != nil {
						t.Errorf("%s: operation %d: %v", n.env.ID, count, err)
					}
				}
				time.Sleep(time.Millisecond)
			}
			if count < 100 {
				t.Errorf("%s: %d operations only", n.env.ID, count)
			}
		})
	}
	test()
	stop()
	clients.Wait()
}

func TestAMemberIsReplacedUnderLoad(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	for _, state := range []string{"dead", "living"} {
		t.Run(state, func(t *testing.T) {
			inGrowingCluster(t, func(t *testing.T, c *testCluster) {
				c.join(n2)
				c.join(n3)
				c.await(n1, n2, n3)
				underLoad(t, []*Node{c.nodes[n1], c.nodes[n2]}, func() {
					if state == "dead" {
						c.stop(n3)
						time.Sleep(time.Second)
					}
					c.change(&membership.Replace{Name: "n3"})
					c.join(later3)
					c.await(n1, n2, later3)
					time.Sleep(2 * time.Second)
				})
				if got := c.nodes[n1].removed(); !slices.Equal(got, []string{n3}) {
					t.Errorf("%v were removed", got)
				}
			})
		})
	}
}

func TestTheLeaderCanBeReplacedAndRemoved(t *testing.T) {
	inGrowingCluster(t, func(t *testing.T, c *testCluster) {
		c.join(n3)
		c.join(n4)
		leader := c.await(n1, n3, n4)
		underLoad(t, []*Node{c.nodes[n3], c.nodes[n4]}, func() {
			c.change(&membership.Replace{Name: leader.config.ID})
			c.join("n1-00000011")
			c.await("n1-00000011", n3, n4)
		})
		time.Sleep(time.Second)
		if got := c.nodes[n3].removed(); !slices.Equal(got, []string{n1}) {
			t.Errorf("%v were removed", got)
		}
		_, err := c.nodes[n3].ChangeMembers(t.Context(), &membership.Bootstrap{IDs: []string{n3}})
		wantError(t, err, ErrInvalid)
		c.change(&membership.Remove{Names: []string{"n1", "n4"}})
		c.await(n3)
		do(t, c.nodes[n3], acquire("run-1", "k"), gate.Acquired)
	})
}

// crashingLog fails at a certain entry that changes the members, before or after it is on disk.
type crashingLog struct {
	raft.LogStore
	mu    sync.Mutex
	left  int
	after bool
	crash func()
}

var errCrashed = errors.New("crashed")

func (l *crashingLog) StoreLogs(entries []*raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range entries {
		if batch, err := fsm.DecodeBatch(e.Data); e.Type == raft.LogConfiguration || err == nil && batch.Members != nil {
			l.left--
		}
	}
	if l.left > 0 {
		return l.LogStore.StoreLogs(entries)
	}
	l.left = math.MaxInt
	l.crash()
	if l.after {
		return errors.Join(l.LogStore.StoreLogs(entries), errCrashed)
	}
	return errCrashed
}

// growAndReplace makes three voters of one, and then replaces the third.
func growAndReplace(c *testCluster) {
	c.leader()
	c.start(n2)
	c.start(n3)
	c.change(&membership.Join{ID: n2, Nonce: 7})
	c.change(&membership.Join{ID: n3, Nonce: 7})
	c.await(n1, n2, n3)
	c.change(&membership.Replace{Name: "n3"})
	c.join(later3)
	c.await(n1, n2, later3)
}

func TestACrashAtAnyStepIsMadeUpFor(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	for _, victim := range []string{n1, n2, n3, later3} {
		for _, after := range []bool{false, true} {
			for step, crashed := 1, true; crashed; step++ {
				t.Run(fmt.Sprintf("%s step %d stored %t", victim, step, after), func(t *testing.T) {
					crashed = runWithCrash(t, victim, step, after)
				})
			}
		}
	}
}

// runWithCrash reports whether the victim has come to that step.
func runWithCrash(t *testing.T, victim string, step int, after bool) (crashed bool) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, 1, nil)
		crash := func() {
			crashed = true
			c.network.isolate(victim)
			c.crashed <- victim
		}
		c.tune = func(config *Config) {
			config.OnFatal = func(err error) {
				if !errors.Is(err, raftstore.ErrWriteFailed) {
					t.Errorf("%s: fatal: %v", config.ID, err)
				}
			}
			if config.ID == victim && !crashed {
				stores := *config.Stores
				stores.Log = &crashingLog{LogStore: stores.Log, left: step, after: after, crash: crash}
				config.Stores = &stores
			}
		}
		c.run(func() { growAndReplace(c) })
	})
	return crashed
}

func TestANameIsThatOfTheMemberThatStays(t *testing.T) {
	const first, old = "n1-00000001", "n3-00000003"
	registry := new(membership.Registry)
	for _, op := range []membership.Op{
		&membership.Bootstrap{IDs: []string{first, "n2-00000002", old}},
		&membership.Replace{Name: "n3"}, &membership.Join{ID: later3, Nonce: 7},
	} {
		registry, _ = registry.Apply(op)
	}
	servers := []raft.Server{{ID: first}, {ID: old}, {ID: later3}}
	for range servers {
		for nameOrID, want := range map[string]raft.ServerID{"n1": first, "n3": later3, old: old, later3: later3, "n2": "", "n": "", "": ""} {
			if id, found := findServer(nameOrID, servers, registry); id != want || found != (want != "") {
				t.Errorf("%q in %v: %q", nameOrID, servers, id)
			}
		}
		servers = append(servers[1:], servers[0])
	}
}

func TestAVoterThatMissedAChangeOfMembersVotesForTheNewOnes(t *testing.T) {
	const n5 = "n5-00000005"
	inCluster(t, func(t *testing.T, c *testCluster) {
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)
		c.stop(n3)
		c.join(n4)
		c.join(n5)
		c.await(n1, n2, n3, n4, n5)
		time.Sleep(time.Second)
		c.stop(n1)
		c.stop(n2)
		time.Sleep(5 * time.Second) // until neither of the others leads
		behind := c.start(n3)       // three of five voters run, but n3 knows neither of the others
		c.await(n1, n2, n3, n4, n5)
		time.Sleep(time.Second)
		if got := holder(t, behind, "k"); got != "run-1" {
			t.Errorf("held by %q", got)
		}
	})
}

func TestAVoterThatMissedAReplacementVotesForTheNewMember(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		do(t, c.leader(), acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)
		c.stop(n2)
		c.change(&membership.Replace{Name: "n3"})
		c.join(later3)
		c.await(n1, n2, later3)
		time.Sleep(time.Second)
		c.stop(n1)
		c.stop(n3)
		behind := c.start(n2) // it still counts on n1 and the old n3
		c.await(n1, n2, later3)
		time.Sleep(time.Second)
		if got := holder(t, behind, "k"); got != "run-1" {
			t.Errorf("held by %q", got)
		}
	})
}
