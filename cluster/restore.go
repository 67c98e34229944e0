package cluster

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"lockd/cluster/datadir"
	"lockd/cluster/internal/compare"
	"lockd/cluster/raftstore"
	"lockd/fsm"

	"github.com/hashicorp/raft"
)

// Replay applies all that is in the data directory of a stopped node to a new FSM, and writes no file. It
// includes the last entries, of which the node cannot know whether they were committed. last is the time
// of the last entry, or of the snapshot that has it. The caller must have locked dir. If the data are
// unusable, the error wraps raftstore.ErrDamaged, datadir.ErrIncomplete, fsm.ErrMalformed or ErrTableWrong.
func Replay(dir string) (table *fsm.FSM, last time.Time, err error) {
	stores, err := raftstore.OpenCopy(dir)
	if err != nil {
		return nil, last, err
	}
	defer stores.Close()
	if err := compare.CheckNotWrong(stores.Stable); err != nil {
		return nil, last, err
	}
	table = fsm.New(fsm.Config{OnApply: func(a *fsm.Applied) { last = time.UnixMilli(int64(a.Time)) }})
	restored, last, err := restoreNewest(table, stores.Snapshots)
	if err != nil {
		return nil, last, err
	}
	end, err := stores.Log.LastIndex()
	if err == nil && max(restored, end) == 0 {
		err = fmt.Errorf("%w: %s has no snapshot and no log entry", datadir.ErrIncomplete, dir)
	}
	for index := restored + 1; err == nil && index <= end; index++ {
		var entry raft.Log
		if err = stores.Log.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
			continue
		}
		if err = fsm.CheckEntry(entry.Data); err == nil {
			table.Apply(&entry)
		}
	}
	return table, last, err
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
