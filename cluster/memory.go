package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/internal/chans"
)

// Memory says how much memory a node has left for the lock table.
type Memory int32

const (
	MemoryEnough Memory = iota
	// MemoryShort has the cluster refuse what would add to the table if its client has a large
	// share of the table, so that one client does not shut out the others.
	MemoryShort
	// MemoryFull has the cluster refuse everything that would add to the table.
	MemoryFull
)

// memoryCheck is the time between two looks at this node's memory.
const memoryCheck = 250 * time.Millisecond

// memoryWatcher tells the leader again and again while this node's memory is short.
type memoryWatcher struct {
	env     *env.Env
	replica *replica.Replica
	router  *router.Router
	measure func() Memory
	// last is the Memory that was measured last.
	last atomic.Int32
}

func (w *memoryWatcher) run() {
	for tick := time.Tick(memoryCheck); ; {
		applied := w.replica.Applied()
		if !chans.Await(w.env.Running, tick) {
			return
		}
		memory := w.measure()
		w.last.Store(int32(memory))
		if memory == MemoryEnough {
			chans.Await(w.env.Running, w.replica.WaitApplied(applied+1)) // an idle node's table does not grow
			continue
		}
		shortage := leader.Shortage{Member: string(w.env.ID), IsFull: memory == MemoryFull}
		ctx, cancel := context.WithTimeout(context.Background(), leader.ShortageLasts)
		// A report that is lost is followed by another.
		_, _ = router.ReportShortage.AskOnce(ctx, w.router, w.router.Leader(), shortage)
		cancel()
	}
}
