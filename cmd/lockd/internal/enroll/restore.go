package enroll

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/fsm"
	"lockd/internal/backup"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
)

// Restore makes this node the first member of a new cluster, which is restored from the backup at path and
// not yet thawed. It reads the whole backup, checks the clock and the cluster key, and looks for running
// members before it writes anything. It keeps a key file that is already in the directory.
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
	hasSavedKey := datadir.Exists(d.config.KeyPath())
	identity, err := d.prepareFounder(ctx, want, &info)
	if err != nil {
		return err
	}
	if err := cluster.InstallSeed(d.config.DataDir, *identity, first, func() error { return nil }); err != nil {
		return err
	}
	fmt.Fprintf(d.stdout, "Restored the backup of %s. Holds: %d. Users: %d.\n",
		info.TakenAt.Format(time.RFC3339), info.Holds, info.Users)
	if !hasSavedKey {
		fmt.Fprintln(d.stdout, "The users' tokens still work, but the cluster has a new CA: "+
			"give it to their credentials with 'lockctl user refresh FILE'.")
	}
	return d.printRestored(identity, first, usualNames(identity.ID))
}

// checkSavedKey returns an error if the node would show clients a certificate that their credentials files do not
// trust. The addresses must be resolved.
func (d *Dir) checkSavedKey(info *backup.Info) error {
	path, port := d.config.KeyPath(), &d.config.Client
	keys, err := clusterkey.ReadFile(path)
	isMissing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !isMissing {
		return err
	}
	usesOwnCA := port.SpeaksTLS() && port.TLSCert == ""
	if d.AllowNewCA || !usesOwnCA || info.Users == 0 {
		return nil
	}
	if isMissing {
		return fmt.Errorf("without the old cluster key, every existing credentials file would reject this cluster, "+
			"so nothing was changed: copy the saved cluster.key to %s. "+
			"If the key is lost, add --new-ca, and then refresh each credentials file", path)
	}
	if signer := keys.IDs()[0]; len(info.KeyIDs) > 0 && !slices.Contains(info.KeyIDs, signer) {
		return fmt.Errorf("%s contains the key %s, but the backup was made with %s, so nothing was changed: "+
			"credentials files of that time would reject this cluster. Use the key that was saved with the backup. "+
			"If that key is lost, or was rotated since, add --new-ca", path, signer, strings.Join(info.KeyIDs, " and "))
	}
	return nil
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
