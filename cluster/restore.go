package cluster

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"lockd/cluster/datadir"
	"lockd/cluster/internal/compare"
	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/internal/applyguard"

	"github.com/hashicorp/raft"
)

// Replay applies all that is in the data directory of a stopped node to a new FSM, and writes no file. It
// includes the last entries, of which the node cannot know whether they were committed. last is the time
// of the last entry, or of the snapshot that has it. The caller must have locked dir. If the data are
// unusable, the error wraps raftstore.ErrDamaged, datadir.ErrIncomplete, fsm.ErrMalformed or ErrTableWrong.
//
// If an entry hits a bug, the error names it, and table and last are those before that entry.
func Replay(dir string) (table *fsm.FSM, last time.Time, err error) {
	stores, err := raftstore.OpenCopy(dir)
	if err != nil {
		return nil, last, err
	}
	defer stores.Close()
	if err := compare.CheckNotWrong(stores.Stable); err != nil {
		return nil, last, err
	}
	end, err := stores.Log.LastIndex()
	if err != nil {
		return nil, last, err
	}
	table, last, err = replayUpTo(dir, stores, end)
	failure, hasHitBug := errors.AsType[*applyguard.Failure](err)
	if !hasHitBug {
		return table, last, err
	}
	tail, err := readTail(stores.Log, failure, end)
	if err != nil {
		return nil, last, err
	}
	// The first table contains a part of the failed entry.
	if table, last, err = replayUpTo(dir, stores, failure.Index-1); err != nil {
		return nil, last, err
	}
	return table, last, tail
}

// replayUpTo applies the newest snapshot, and the log up to entry end, to a new FSM.
func replayUpTo(dir string, stores *raftstore.Stores, end uint64) (table *fsm.FSM, last time.Time, err error) {
	table = fsm.New(fsm.Config{OnApply: func(a *fsm.Applied) { last = time.UnixMilli(int64(a.Time)) }})
	restored, last, err := restoreNewest(table, stores.Snapshots)
	if err != nil {
		return nil, last, err
	}
	if max(restored, end) == 0 {
		err = fmt.Errorf("%w: %s has no snapshot and no log entry", datadir.ErrIncomplete, dir)
	}
	for index := restored + 1; err == nil && index <= end; index++ {
		var entry raft.Log
		if err = stores.Log.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
			continue
		}
		if err = fsm.CheckEntry(entry.Data); err != nil {
			break
		}
		if _, failure := applyguard.Apply(table, &entry); failure != nil {
			return nil, last, failure
		}
	}
	return table, last, err
}

// readTail describes the log from the failed entry up to entry end.
func readTail(log raft.LogStore, failure *applyguard.Failure, end uint64) (*applyguard.Tail, error) {
	tail := &applyguard.Tail{Failure: failure}
	for index := failure.Index; index <= end; index++ {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil {
			return nil, err
		}
		tail.Add(&entry)
	}
	return tail, nil
}

// restoreNewest returns the index and the time of the snapshot. Both are zero if there is none.
func restoreNewest(table *fsm.FSM, snapshots raft.SnapshotStore) (index uint64, taken time.Time, err error) {
	all, err := snapshots.List()
	if err != nil || len(all) == 0 {
		return 0, taken, err
	}
	meta, content, err := snapshots.Open(all[0].ID)
	if err != nil {
		return 0, taken, err
	}
	// Raft names a snapshot by its term, its index and its time.
	if ms, err := strconv.ParseInt(meta.ID[strings.LastIndexByte(meta.ID, '-')+1:], 10, 64); err == nil {
		taken = time.UnixMilli(ms)
	}
	return meta.Index, taken, table.Restore(content)
}

// InstallSeed makes dir that of the only member of a new cluster, which begins with a state of
// fsm.FSM.SuccessorState. The other parameters are those of raftstore.InstallSeed.
func InstallSeed(dir string, next datadir.Identity, first fsm.State, cleanUp func() error) error {
	seed := raftstore.Seed{Index: first.Index, Term: first.View.Counters().Term, Write: first.Write}
	seed.Forget = []string{compare.DisputeKey}
	return raftstore.InstallSeed(dir, next, seed, cleanUp)
}
