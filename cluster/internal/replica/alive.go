package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"lockd/cluster/internal/env"

	"github.com/hashicorp/raft"
)

// Alive returns nil if the node works, with or without a leader: raft's main loop answers, and
// what is committed gets applied. A node that waits for its disk counts as working, because a
// restart would not help it. Otherwise Alive returns an error when ctx is done. Then only a
// restart helps.
func (r *Replica) Alive(ctx context.Context) error {
	committed, applied := r.raft.CommitIndex(), r.fsm.Applied()
	ctx, cancel := context.WithCancel(ctx)
	pinged := make(chan struct{})
	var pinging sync.WaitGroup
	defer pinging.Wait()
	defer cancel()
	pinging.Go(func() {
		if r.transport.Ping(ctx) == nil {
			close(pinged)
		}
	})
	for waitsForPing := pinged; ; {
		select {
		case <-waitsForPing:
			waitsForPing = nil
		default:
		}
		answered, advanced := waitsForPing == nil, r.fsm.Applied() > applied
		if advanced || answered && !r.hasUnapplied(applied, committed) || r.waitsForDisk() {
			return nil
		}
		switch err := r.env.Pause(ctx, waitsForPing); {
		case errors.Is(err, env.ErrShuttingDown):
			return nil // Shutdown has a time limit of its own
		case err != nil && !answered:
			return fmt.Errorf("raft's main loop does not answer: %w", err)
		case err != nil:
			return fmt.Errorf("log entry %d is committed but is not being applied: %w", applied+1, err)
		}
	}
}

// hasUnapplied reports whether an entry after applied, up to committed, is for the table. Raft keeps the
// first entry of each term to itself.
func (r *Replica) hasUnapplied(applied, committed uint64) bool {
	var entry raft.Log
	for index := applied + 1; index <= committed; index++ {
		if r.log.GetLog(index, &entry) != nil || entry.Type != raft.LogNoop {
			return true
		}
	}
	return false
}

// waitsForDisk reports whether a slow write, or a snapshot of the leader, may hold up raft.
func (r *Replica) waitsForDisk() bool {
	sent := r.transport.Installing.Load()
	return r.disk.Figures().Waiting >= r.env.Timing.Stall ||
		sent != nil && r.fsm.Applied() < sent.LastLogIndex
}
