package replica

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/parallelwrite"
	"lockd/cluster/internal/rafttransport"
	"lockd/fsm"
	"lockd/internal/applyguard"
	"lockd/internal/chans"
	"lockd/internal/lasterror"

	"github.com/hashicorp/raft"
)

// snapshotTriggers is what the applied entries contribute to the decision to take a snapshot.
type snapshotTriggers struct {
	// bytes is the size of the entries applied since the last snapshot.
	bytes atomic.Uint64
	// taking is the outcome of the last snapshot that was due.
	taking lasterror.Value
}

// takeSnapshots takes a snapshot whenever Config.SnapshotEntries or Config.SnapshotBytes
// have been applied since the last one, and once in SnapshotAge if there is anything new:
// after a busy day the disk would otherwise stay as full as it was. Raft's own rule would
// take the same snapshot again and again on a node that was sent one and no entry after
// it: its log is empty, and raft subtracts the snapshot's index from that of the log's end
// without a sign.
//
// It also replaces a snapshot that was deleted.
func (r *Replica) takeSnapshots() {
	taken := r.env.Clock()
	for {
		// The members have the same log, and should not all write at the same time.
		pause := r.env.Timing.SnapshotCheck
		if !chans.Sleep(r.env.Running, pause+rand.N(pause)) {
			return
		}
		last, err := strconv.ParseUint(r.raft.Stats()["last_snapshot_index"], 10, 64)
		applied, now := r.fsm.Applied(), r.env.Clock()
		entries, bytes := r.config.SnapshotEntries, r.config.SnapshotBytes
		if r.config.AwaitsLog() {
			entries, bytes = patientEntries*entries, patientBytes*bytes
		}
		due := applied >= last+entries || r.snapshots.bytes.Load() >= bytes ||
			applied > last && now.Sub(taken) >= SnapshotAge || r.hasLostSnapshot(last)
		if err == nil && due {
			if err = r.takeSnapshot(); err == nil {
				taken = now
			}
		}
		if err != nil {
			r.env.Logger.Warn("snapshot not taken", "error", err)
		}
		// Raft refuses a snapshot between a change of members and the next command, which is no fault.
		if err == nil || r.ConfigurationIndex() <= applied {
			r.snapshots.taking.Set(err)
		}
	}
}

// SnapshotErr says why a snapshot that is due was not taken, or returns nil.
func (r *Replica) SnapshotErr() error { return r.snapshots.taking.Err() }

func (r *Replica) takeSnapshot() error {
	trailing := r.trailingLogs()
	if err := r.reload(func(c *raft.ReloadableConfig) { c.TrailingLogs = trailing }); err != nil {
		return err
	}
	// Entries that are applied while the snapshot is written count for the next one.
	size := r.snapshots.bytes.Swap(0)
	if err := r.raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		r.snapshots.bytes.Add(size)
		return err
	}
	return nil
}

// trailingLogs returns how many entries the next snapshot leaves in the log: those that
// Config.TrailingLogs allows, if they have at most Config.SnapshotBytes. Raft does not
// look at their size.
func (r *Replica) trailingLogs() uint64 {
	most := max(r.config.TrailingLogs, MinTrailingLogs)
	last, size := r.raft.LastIndex(), uint64(0)
	var entry raft.Log
	for kept := uint64(0); kept < min(most, last); kept++ {
		if r.log.GetLog(last-kept, &entry) != nil { // the log begins after it
			break
		}
		if size += uint64(len(entry.Data)); size > r.config.SnapshotBytes {
			return min(most, max(kept, rafttransport.MaxAppendEntries+1)) // see raftConfig
		}
	}
	return most
}

// clearedLog is raft's log. Raft clears that when it installs a snapshot, and still believes in the entries
// beyond the snapshot (hashicorp/raft#697). It refuses the leader's unless it finds others to replace.
type clearedLog struct {
	*parallelwrite.Log
	applied func() uint64
}

// GetLog gives an empty log entries of term 0 after the snapshot. No leader has the same.
func (l clearedLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.Log.GetLog(index, entry)
	if errors.Is(err, raft.ErrLogNotFound) && index > l.applied() {
		if last, failed := l.LastIndex(); failed == nil && last == 0 {
			*entry = raft.Log{Index: index, Type: raft.LogNoop}
			return nil
		}
	}
	return err
}

// lockTable is raft's state machine.
type lockTable struct {
	*fsm.FSM
	replica *Replica
}

// Apply implements raft.FSM. A restart applies the log again, so an entry that takes long counts as a large one.
func (t *lockTable) Apply(entry *raft.Log) any {
	began := time.Now()
	done, failure := applyguard.Apply(t.FSM, entry)
	if failure != nil {
		t.replica.halt(failure)
	}
	size := float64(t.replica.config.SnapshotBytes) * float64(time.Since(began)) / float64(longestReplay)
	t.replica.snapshots.bytes.Add(uint64(max(0, size-float64(len(entry.Data))))) // applied has counted its true size
	return done
}

// Restore implements raft.FSM. Raft has already stored a snapshot of the leader's when it is
// restored. If this node cannot read it, it must go, before a few like it displace those that
// the node needs at its next start.
func (t *lockTable) Restore(from io.ReadCloser) error {
	err := t.FSM.Restore(from)
	sent := t.replica.transport.Installing.Load()
	if err == nil || sent == nil || t.replica.stores.Discard == nil {
		return err
	}
	snapshots, listing := t.replica.stores.Snapshots.List()
	for _, s := range snapshots { // the newest first
		if s.Index == sent.LastLogIndex && s.Term == sent.LastLogTerm {
			return errors.Join(err, t.replica.stores.Discard(s.ID))
		}
	}
	return errors.Join(err, listing)
}

// hasLostSnapshot reports whether the snapshot at index was deleted. The node could not start without it.
func (r *Replica) hasLostSnapshot(index uint64) bool {
	if index == 0 {
		return false
	}
	newestFirst, err := r.stores.Snapshots.List()
	return err == nil && (len(newestFirst) == 0 || newestFirst[0].Index < index)
}

// LastSnapshot returns the index and the time of the newest snapshot, zeros if there is none. It reads
// from the disk.
func (r *Replica) LastSnapshot() (index uint64, taken time.Time) {
	newestFirst, _ := r.stores.Snapshots.List() // the store logs an error
	if len(newestFirst) == 0 {
		return 0, taken
	}
	var ms int64 // only the name contains the time
	if _, err := fmt.Sscanf(newestFirst[0].ID, "%d-%d-%d", new(int64), new(int64), &ms); err == nil {
		taken = time.UnixMilli(ms)
	}
	return newestFirst[0].Index, taken
}
