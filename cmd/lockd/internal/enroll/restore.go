package enroll

import (
	"fmt"
	"io"
	"os"
	"time"

	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/backup"
	"lockd/internal/clusterid"
)

// Restore makes this node the first member of a new, frozen cluster that starts from the backup at path.
// It raises the fencing tokens by jumps times gate.Jump. It reads the whole backup before it writes anything.
func (d *Dir) Restore(path string, jumps uint64) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, snapshot, err := backup.Read(file)
	if err != nil {
		return err
	}
	table := fsm.New(fsm.Config{})
	if err := table.Restore(io.NopCloser(snapshot)); err != nil {
		return fmt.Errorf("%s, of lockd %s: %w", path, info.Version, err)
	}
	first, err := successorState(table, jumps)
	if err != nil {
		return err
	}
	identity, err := d.prepareFounder(datadir.Identity{Cluster: clusterid.Next(info.Cluster, jumps), Unfinished: true})
	if err != nil {
		return err
	}
	if err := cluster.InstallSeed(d.config.DataDir, *identity, first, func() error { return nil }); err != nil {
		return err
	}
	fmt.Fprintf(d.stdout, "Restored the backup of %s. Holds: %d. Users: %d.\n",
		info.TakenAt.Format(time.RFC3339), info.Holds, info.Users)
	if d.config.ClusterKey == "" {
		fmt.Fprintln(d.stdout, "The users' tokens still work, but the cluster has a new authority: "+
			"see 'lockctl ca' and 'lockctl user rotate'.")
	}
	return d.printRestored(identity, first, usualNames(identity.ID))
}

// successorState returns the first state of a cluster that continues from table.
func successorState(table *fsm.FSM, jumps uint64) (fsm.State, error) {
	if jumps < 1 || jumps > maxJumps {
		return fsm.State{}, fmt.Errorf("%w: --jumps %d: between 1 and %d", config.ErrUsage, jumps, maxJumps)
	}
	return table.SuccessorState(jumps*gate.Jump, gate.Wall(time.Now().UnixMilli()))
}

func (d *Dir) printRestored(identity *datadir.Identity, first fsm.State, others []string) error {
	if err := d.printJoinLines(identity, others); err != nil {
		return err
	}
	_, err := fmt.Fprintf(d.stdout, `The cluster is frozen. Its next token is %d. When the others have joined, run:

  sudo lockctl thaw
  sudo lockctl snapshot save FILE   # an older backup needs a higher --jumps from now on

`, first.View.Counters().Token+1)
	return err
}
