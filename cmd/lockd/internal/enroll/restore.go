package enroll

import (
	"context"
	"fmt"
	"io"
	"time"

	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/fsm"
	"lockd/internal/backup"
	"lockd/internal/clusterid"
)

// Restore makes this node the first member of a new cluster, which is restored from the backup at path and
// not yet thawed. It reads the whole backup, checks the clock and looks for running members before it
// writes anything.
func (d *Dir) Restore(ctx context.Context, path string, tokens TokenOptions) error {
	file, err := backup.Open(path)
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
	first, err := tokens.successorState(table, info.TakenAt, d.stdout)
	if err != nil {
		return err
	}
	want := datadir.Identity{Cluster: successorID(info.Cluster, first), Unfinished: true, FromBackup: true}
	identity, err := d.prepareFounder(ctx, want)
	if err != nil {
		return err
	}
	if err := cluster.InstallSeed(d.config.DataDir, *identity, first, func() error { return nil }); err != nil {
		return err
	}
	fmt.Fprintf(d.stdout, "Restored the backup of %s. Holds: %d. Users: %d.\n",
		info.TakenAt.Format(time.RFC3339), info.Holds, info.Users)
	if d.config.ClusterKey == "" {
		fmt.Fprintln(d.stdout, "The users' tokens still work, but the cluster has a new CA: "+
			"give it to their credentials with 'lockctl user refresh FILE'.")
	}
	return d.printRestored(identity, first, usualNames(identity.ID))
}

// successorID returns the id of the cluster that begins with first. Of two such clusters, the one with the
// higher tokens supersedes the other.
func successorID(former string, first fsm.State) string {
	return clusterid.Next(former, first.View.Counters().Token)
}

func (d *Dir) printRestored(identity *datadir.Identity, first fsm.State, others []string) error {
	if err := d.printJoinLines(identity, others); err != nil {
		return err
	}
	_, err := fmt.Fprintf(d.stdout, `The cluster is restored and not yet thawed. Its next token is %d.
Make sure that every node of the old cluster is stopped, or both clusters could grant the same lock.
When the others have joined, run:

  sudo lockctl thaw
  sudo lockctl snapshot save FILE

`, first.View.Counters().Token+1)
	return err
}
