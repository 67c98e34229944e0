package cluster

import (
	"context"
	"time"

	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/router"
	"lockd/fsm/access"
	"lockd/gate"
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

// watchMemory tells the leader again and again while this node's memory is short.
func (n *Node) watchMemory() {
	for tick := time.Tick(memoryCheck); ; {
		applied := n.replica.Applied()
		if !chans.Await(n.env.Running, tick) {
			return
		}
		n.trimHistory()
		memory := n.config.Memory()
		n.memory.Store(int32(memory))
		if memory == MemoryEnough {
			chans.Await(n.env.Running, n.replica.WaitApplied(applied+1)) // an idle node's table does not grow
			continue
		}
		shortage := leader.Shortage{Member: string(n.env.ID), IsFull: memory == MemoryFull}
		ctx, cancel := context.WithTimeout(context.Background(), leader.ShortageLasts)
		// A report that is lost is followed by another.
		_, _ = router.ReportShortage.AskOnce(ctx, n.router, n.router.Leader(), shortage)
		cancel()
	}
}

// bytesOfLastEndings is about what the last endings of one name take.
const bytesOfLastEndings = 4 << 10

// trimHistory keeps each of the table's histories within Config.HistoryBytes. No release frees their memory, so on a
// small node they would otherwise have all acquires refused for good.
func (n *Node) trimHistory() {
	view, _ := n.replica.View()
	bytes, names := view.HistorySize()
	most := n.config.HistoryBytes
	if most == 0 || max(bytes, names*bytesOfLastEndings) <= most {
		return
	}
	ctx, cancel := context.WithTimeout(n.env.Running, memoryCheck)
	defer cancel()
	target := uint32(most - most/8) // so that it is seldom needed
	trim := &gate.TrimHistory{Bytes: target, Names: target / bytesOfLastEndings}
	// After a failure, the next look tries again.
	_, _ = n.Do(ctx, &gate.Command{Caller: gate.Caller{User: access.Root}, Op: trim})
}
