package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"lockd/cluster/datadir"
	"lockd/cluster/raftstore"
	"lockd/fsm"
)

// Backup is one version of all that is replicated.
type Backup = fsm.State

// Backup returns a state with everything that was answered anywhere in the cluster before the call.
// Writing it delays no command. The errors are those of Read.
func (n *Node) Backup(ctx context.Context) (Backup, error) {
	if err := n.CatchUp(ctx); err != nil {
		return Backup{}, err
	}
	return n.fsm.State(), nil
}

// Replay applies all that is in the data directory of a stopped node to a new FSM, and changes nothing
// there. It includes the last entries, of which the node cannot know whether they were committed. last
// is the time of the last entry, or zero if a snapshot has it. The caller must have locked dir.
func Replay(dir string) (table *fsm.FSM, last time.Time, err error) {
	stores, err := raftstore.OpenCopy(dir)
	if err != nil {
		return nil, last, err
	}
	defer stores.Close()
	if err := checkNotWrong(stores.Stable); err != nil {
		return nil, last, err
	}
	table = fsm.New(fsm.Config{OnApply: func(a *fsm.Applied) { last = time.UnixMilli(int64(a.Time)) }})
	restored, err := restoreNewest(table, stores.Snapshots)
	if err != nil {
		return nil, last, err
	}
	end, err := stores.Log.LastIndex()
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

// restoreNewest returns the index of the snapshot, 0 if there is none.
func restoreNewest(table *fsm.FSM, snapshots raft.SnapshotStore) (uint64, error) {
	all, err := snapshots.List()
	if err != nil || len(all) == 0 {
		return 0, err
	}
	meta, content, err := snapshots.Open(all[0].ID)
	if err != nil {
		return 0, err
	}
	return meta.Index, table.Restore(content)
}

// InstallSeed makes dir that of the only member of a new cluster, which begins with a state of
// fsm.FSM.SuccessorState. The other parameters are those of raftstore.InstallSeed.
func InstallSeed(dir string, next datadir.Identity, first fsm.State, cleanUp func() error) error {
	seed := raftstore.Seed{Index: first.Index, Term: first.View.Counters().Term, Write: first.Write, Forget: []string{disputeKey}}
	return raftstore.InstallSeed(dir, next, seed, cleanUp)
}
