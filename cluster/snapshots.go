package cluster

import (
	"errors"
	"io"
	"math/rand/v2"
	"strconv"
	"time"

	"lockd/fsm"

	"github.com/hashicorp/raft"
)

// takeSnapshots takes a snapshot whenever Config.SnapshotEntries or Config.SnapshotBytes
// have been applied since the last one, and once in snapshotAge if there is anything new:
// after a busy day the disk would otherwise stay as full as it was. Raft's own rule would
// take the same snapshot again and again on a node that was sent one and no entry after
// it: its log is empty, and raft subtracts the snapshot's index from that of the log's end
// without a sign.
//
// It also replaces a snapshot that was deleted.
func (n *Node) takeSnapshots() {
	taken := n.config.Clock()
	for {
		// The members have the same log, and should not all write at the same time.
		pause := n.config.Timing.SnapshotCheck
		select {
		case <-n.stop:
			return
		case <-time.After(pause + rand.N(pause)):
		}
		last, err := strconv.ParseUint(n.raft.Stats()["last_snapshot_index"], 10, 64)
		applied, now := n.fsm.Applied(), n.config.Clock()
		due := applied >= last+n.config.SnapshotEntries || n.bytesSinceSnapshot.Load() >= n.config.SnapshotBytes ||
			applied > last && now.Sub(taken) >= snapshotAge || n.hasLostSnapshot(last) ||
			n.usersIndex.Load() > last // a node that starts without a quorum knows only the users of its snapshot
		if err == nil && due {
			if err = n.takeSnapshot(); err == nil {
				taken = now
			}
		}
		if err != nil {
			n.logger.Warn("snapshot not taken", "error", err)
		}
	}
}

func (n *Node) takeSnapshot() error {
	trailing := n.trailingLogs()
	if err := n.reloadRaft(func(c *raft.ReloadableConfig) { c.TrailingLogs = trailing }); err != nil {
		return err
	}
	// Entries that are applied while the snapshot is written count for the next one.
	size := n.bytesSinceSnapshot.Swap(0)
	if err := n.raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		n.bytesSinceSnapshot.Add(size)
		return err
	}
	return nil
}

// trailingLogs returns how many entries the next snapshot leaves in the log: those that
// Config.TrailingLogs allows, if they have at most Config.SnapshotBytes. Raft does not
// look at their size.
func (n *Node) trailingLogs() uint64 {
	most := max(n.config.TrailingLogs, minTrailingLogs)
	last, size := n.raft.LastIndex(), uint64(0)
	var entry raft.Log
	for kept := uint64(0); kept < min(most, last); kept++ {
		if n.log.GetLog(last-kept, &entry) != nil { // the log begins after it
			break
		}
		if size += uint64(len(entry.Data)); size > n.config.SnapshotBytes {
			return min(most, max(kept, maxAppendEntries+1)) // see raftConfig
		}
	}
	return most
}

// lockTable is raft's state machine.
type lockTable struct {
	*fsm.FSM
	node *Node
}

// Restore implements raft.FSM. Raft has already stored a snapshot of the leader's when it is
// restored. If this node cannot read it, it must go, before a few like it displace those that
// the node needs at its next start.
func (t *lockTable) Restore(from io.ReadCloser) error {
	err := t.FSM.Restore(from)
	sent := t.node.installing.Load()
	if err == nil || sent == nil || t.node.stores.Discard == nil {
		return err
	}
	snapshots, listing := t.node.stores.Snapshots.List()
	for _, s := range snapshots { // the newest first
		if s.Index == sent.LastLogIndex && s.Term == sent.LastLogTerm {
			return errors.Join(err, t.node.stores.Discard(s.ID))
		}
	}
	return errors.Join(err, listing)
}

// hasLostSnapshot reports whether the snapshot at index was deleted. The node could not start without it.
func (n *Node) hasLostSnapshot(index uint64) bool {
	if index == 0 {
		return false
	}
	newestFirst, err := n.stores.Snapshots.List()
	return err == nil && (len(newestFirst) == 0 || newestFirst[0].Index < index)
}
