package health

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
func (m *Monitor) Alive(ctx context.Context) error {
	committed, applied := m.replica.Raft.CommitIndex(), m.replica.FSM.Applied()
	ctx, cancel := context.WithCancel(ctx)
	pinged := make(chan struct{})
	var pinging sync.WaitGroup
	defer pinging.Wait()
	defer cancel()
	pinging.Go(func() {
		if m.replica.Transport.Ping(ctx) == nil {
			close(pinged)
		}
	})
	for waitsForPing := pinged; ; {
		select {
		case <-waitsForPing:
			waitsForPing = nil
		default:
		}
		answered, advanced := waitsForPing == nil, m.replica.FSM.Applied() > applied
		if advanced || answered && !m.hasUnapplied(applied, committed) || m.waitsForDisk() {
			return nil
		}
		switch err := m.env.Pause(ctx, waitsForPing); {
		case errors.Is(err, env.ErrShuttingDown):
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
func (m *Monitor) hasUnapplied(applied, committed uint64) bool {
	var entry raft.Log
	for index := applied + 1; index <= committed; index++ {
		if m.replica.Log.GetLog(index, &entry) != nil || entry.Type != raft.LogNoop {
			return true
		}
	}
	return false
}

// waitsForDisk reports whether a slow write, or a snapshot of the leader, may hold up raft.
func (m *Monitor) waitsForDisk() bool {
	sent := m.replica.Transport.Installing.Load()
	return m.replica.Disk.Figures().Waiting >= m.env.Timing.Stall ||
		sent != nil && m.replica.FSM.Applied() < sent.LastLogIndex
}
