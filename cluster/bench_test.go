package cluster

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"lockd/cluster/raftstore"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// onlyNode returns the leader of a cluster of one that keeps its log in memory.
func onlyNode(b *testing.B) *Node {
	store := raft.NewInmemStore()
	return startOnlyNode(b, &raftstore.Stores{Log: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore()})
}

func startOnlyNode(b *testing.B, stores *raftstore.Stores) *Node {
	config := DefaultConfig()
	config.ID, config.ClientURL = n1, "http://n1"
	config.Voters = []string{n1}
	_, config.Transport = raft.NewInmemTransport(n1)
	config.Stores, config.DataDir = stores, b.TempDir()
	config.Reader = holderReader
	config.OnFatal = func(err error) { b.Errorf("fatal: %v", err) }
	n, err := Start(config)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := n.Shutdown(context.Background()); err != nil {
			b.Error(err)
		}
	})
	if _, _, err := n.Read(context.Background(), nil); err != nil {
		b.Fatal(err)
	}
	return n
}

// BenchmarkDo is one acquire and one release, each a batch of its own.
func BenchmarkDo(b *testing.B) {
	n := onlyNode(b)
	cycle := []*gate.Command{acquire("run-1", "k"), release("run-1", "k")}
	b.ReportAllocs()
	for b.Loop() {
		for _, cmd := range cycle {
			if _, err := n.Do(context.Background(), cmd); err != nil {
				b.Fatal(err)
			}
		}
	}
}

// BenchmarkSubmit is 64 commands that share a batch.
func BenchmarkSubmit(b *testing.B) {
	n := onlyNode(b)
	var cmds []*gate.Command
	for i := range 32 {
		key := fmt.Sprintf("k%d", i)
		cmds = append(cmds, acquire("run-1", key), release("run-1", key))
	}
	answered := make(chan error, len(cmds))
	b.ReportAllocs()
	for b.Loop() {
		n.Submit(context.Background(), cmds, func(_ int, _ *Reply, err error) { answered <- err })
		for range cmds {
			if err := <-answered; err != nil {
				b.Fatal(err)
			}
		}
	}
}

// BenchmarkTableSize measures how much memory a leader needs for each hold, session and waiting
// request, and how many bytes of a snapshot. docs/SIZING.md has the results.
func BenchmarkTableSize(b *testing.B) {
	client := gate.Client{Name: "billing-worker", Host: "worker-17.example.com", PID: 4711}
	var session gate.SessionID
	take := func(name string, scope gate.Scope, i int) *gate.Command {
		want := gate.Want{Name: gate.Name{Kind: gate.Reference, Text: name}, Scope: scope}
		return &gate.Command{Session: session, Op: &gate.Acquire{Run: fmt.Sprintf("run-%024d", i), Wants: []gate.Want{want}, Wait: time.Hour, Client: client}}
	}
	for kind, command := range map[string]func(i int) *gate.Command{
		"session": func(i int) *gate.Command {
			return &gate.Command{Op: &gate.OpenSession{TTL: time.Hour, Nonce: uint64(i) + 1, Client: client}}
		},
		"hold": func(i int) *gate.Command { return take(fmt.Sprintf("prod/invoices/%015d", i), gate.Node, i) },
		"hold with a limit": func(i int) *gate.Command {
			cmd := take(fmt.Sprintf("prod/invoices/%015d", i), gate.Node, i)
			op := cmd.Op.(*gate.Acquire)
			op.Limit, op.Wants[0].Mode = 2, gate.Shared
			return cmd
		},
		"request": func(i int) *gate.Command {
			if i == 0 {
				return take("prod", gate.Tree, i) // the others wait for it
			}
			return take(fmt.Sprintf("prod/invoices/%015d", i), gate.Node, i)
		},
	} {
		b.Run(kind, func(b *testing.B) {
			n := startOnlyNode(b, nil)
			reply, err := n.Do(b.Context(), &gate.Command{Op: &gate.OpenSession{TTL: time.Hour, Nonce: 1, Client: client}})
			if err != nil {
				b.Fatal(err)
			}
			session = reply.Result.Session
			const count = 200_000
			fill(b, n, command, 0, count) // the buffers of the node fill up, too
			heap, snapshot := sizes(b, n)
			fill(b, n, command, count, 2*count)
			heapAfter, snapshotAfter := sizes(b, n)
			b.ReportMetric(float64(heapAfter-heap)/count, "memory-bytes")
			b.ReportMetric(float64(snapshotAfter-snapshot)/count, "snapshot-bytes")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// fill applies the commands with the numbers from to to-1.
func fill(b *testing.B, n *Node, command func(i int) *gate.Command, from, to int) {
	const together = 1000
	for i := from; i < to; i += together {
		var cmds []*gate.Command
		for j := range together {
			cmds = append(cmds, command(i+j))
		}
		answered := make(chan error, 2*together)
		n.Submit(b.Context(), cmds, func(_ int, r *Reply, err error) {
			if err == nil {
				r.Close()
			}
			answered <- err
		})
		for range cmds {
			if err := <-answered; err != nil {
				b.Fatal(err)
			}
		}
	}
}

// sizes returns the size of the live data in memory, and that of a new snapshot.
func sizes(b *testing.B, n *Node) (heap, snapshot int64) {
	if err := n.parts().Raft.Snapshot().Error(); err != nil {
		b.Fatal(err)
	}
	snapshots, err := n.parts().Stores.Snapshots.List()
	if err != nil {
		b.Fatal(err)
	}
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	return int64(memory.HeapAlloc), snapshots[0].Size
}
