package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// Alive returns nil if the node works, with or without a leader: raft's main loop answers, and
// what is committed gets applied. A node that waits for its disk counts as working, because a
// restart would not help it. Otherwise Alive returns an error when ctx ends. Then only a
// restart helps.
func (n *Node) Alive(ctx context.Context) error {
	committed, applied := n.raft.CommitIndex(), n.fsm.Applied()
	ctx, cancel := context.WithCancel(ctx)
	pinged := make(chan struct{})
	var pinging sync.WaitGroup
	defer pinging.Wait()
	defer cancel()
	pinging.Go(func() {
		if n.transport.ping(ctx) == nil {
			close(pinged)
		}
	})
	for waitsForPing := pinged; ; {
		select {
		case <-waitsForPing:
			waitsForPing = nil
		default:
		}
		answered, advanced := waitsForPing == nil, n.fsm.Applied() > applied
		if advanced || answered && !n.hasUnapplied(applied, committed) || n.waitsForDisk() {
			return nil
		}
		switch err := n.pause(ctx, waitsForPing); {
		case errors.Is(err, ErrShuttingDown):
			return nil // Shutdown has a time limit of its own
		case err != nil && !answered:
			return fmt.Errorf("raft's main loop does not answer: %w", err)
		case err != nil:
			return fmt.Errorf("log entry %d is committed and does not get applied: %w", applied+1, err)
		}
	}
}

// hasUnapplied reports whether an entry after applied, up to committed, is for the table. Raft keeps the
// first entry of each term to itself.
func (n *Node) hasUnapplied(applied, committed uint64) bool {
	var entry raft.Log
	for index := applied + 1; index <= committed; index++ {
		if n.log.GetLog(index, &entry) != nil || entry.Type != raft.LogNoop {
			return true
		}
	}
	return false
}

// waitsForDisk reports whether a slow write, or a snapshot of the leader, may hold up raft.
func (n *Node) waitsForDisk() bool {
	sent := n.installing.Load()
	return n.disk.Figures().Waiting >= n.config.Timing.Stall || sent != nil && n.fsm.Applied() < sent.LastLogIndex
}
