package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/test/testenv"

	"github.com/hashicorp/raft"
)

// storesAtLevel returns the stores of a stopped member of a cluster at that level, in which run-1 holds the key k.
func storesAtLevel(t *testing.T, members []string, level uint32) *raftstore.Stores {
	var voters raft.Configuration
	for _, id := range members {
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	raise := &gate.Command{Caller: gate.Caller{User: access.Root}, Op: &gate.RaiseLevel{Level: level}}
	founding := &fsm.Batch{Members: fsm.AppendMemberOp(nil, &membership.Bootstrap{IDs: members})}
	commands := &fsm.Batch{Commands: [][]byte{
		fsm.AppendCommand(nil, raise), fsm.AppendCommand(nil, acquire("run-1", "k")),
	}}
	store := raft.NewInmemStore()
	must(t, store.SetUint64([]byte("CurrentTerm"), 1))
	must(t, store.StoreLogs([]*raft.Log{
		{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)},
		{Index: 2, Term: 1, Data: fsm.AppendBatch(nil, founding)},
		{Index: 3, Term: 1, Data: fsm.AppendBatch(nil, commands)},
	}))
	return &raftstore.Stores{Log: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore()}
}

func TestALeaderRaisesALowerLevelBeforeItServes(t *testing.T) {
	for level := range uint32(gate.MinLevel) {
		t.Run(fmt.Sprint("from level ", level+1), func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				c := newTestCluster(t, 3, func(*Config) {})
				for _, id := range c.members {
					c.stores[id] = storesAtLevel(t, c.members, level+1)
				}
				// The request needs level 6, and reaches a node that has applied nothing yet.
				early, failed := c.start(n1), make(chan error, 1)
				reset := &gate.ResetBuildNumber{Name: gate.Name{Kind: gate.Reference, Text: "a"}}
				go func() {
					_, err := early.Do(within(t, time.Minute), &gate.Command{ClientID: 7, Op: reset})
					failed <- err
				}()
				c.members = c.members[1:]
				c.run(func() {
					must(t, <-failed)
					for id, n := range c.nodes {
						must(t, n.CatchUp(t.Context()))
						if got := holder(t, n, "k"); n.Level() != gate.MinLevel || got != "run-1" {
							t.Errorf("%s is at level %d, and %q holds k", id, n.Level(), got)
						}
					}
				})
			})
		})
	}
}

func TestACommandThatPrecedesTheFirstLeaderKeepsItsClientID(t *testing.T) {
	open := &gate.Command{ClientID: 7, Op: &gate.OpenSession{TTL: time.Hour, Nonce: 1}}
	for name, send := range map[string]func(context.Context, *Node, func(int, *Reply, error)){
		"Do": func(ctx context.Context, n *Node, done func(int, *Reply, error)) {
			reply, err := n.Do(ctx, open)
			done(0, reply, err)
		},
		"Submit": func(ctx context.Context, n *Node, done func(int, *Reply, error)) {
			n.Submit(ctx, []*gate.Command{open}, done)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				c := newTestCluster(t, 3, func(*Config) {})
				early, failed := c.start(n1), make(chan error, 1)
				var opened *Reply
				go send(within(t, time.Minute), early, func(_ int, reply *Reply, err error) {
					opened = reply
					failed <- err
				})
				c.start(n2)
				c.start(n3)
				c.members = nil
				c.run(func() {
					must(t, <-failed)
					must(t, early.CatchUp(t.Context()))
					view, _, _, _ := early.Stale()
					if x, _ := view.Session(opened.Result.Session); x.ClientID != open.ClientID {
						t.Errorf("the session has the client id %d", x.ClientID)
					}
				})
			})
		})
	}
}
