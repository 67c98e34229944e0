package enroll

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/memberid"
	"lockd/internal/setaside"
)

// nodeFiles are the files that a node makes, in the order in which SetAside moves them. The identity
// comes last: while it is there, no version of lockd takes the directory for an empty one.
var nodeFiles = []string{
	datadir.KeyFile, datadir.StateFile, datadir.LogFolder, datadir.SnapshotsFolder, datadir.AddressesFile,
	datadir.MeetingsFile, datadir.CallersFile, datadir.AuditFile, datadir.SocketFile, datadir.SocketFile + ".lock",
	datadir.IdentityFile,
}

// SetAside moves the files of a stopped node into a new folder inside the directory, which then counts
// as empty. Files that lockd has not made stay, and so do those that the configuration names.
func (d *Dir) SetAside(ctx context.Context) error {
	dir := d.config.DataDir
	var others census
	member := d.config.Name
	if identity, _ := datadir.ReadIdentity(dir); identity != nil && identity.HasLog { // a damaged one is moved, too
		others, member = d.takeCensus(ctx, identity), memberid.Name(identity.ID)
	}
	if ctx.Err() != nil {
		return errInterrupted
	}
	err := d.lockOnly()
	if errors.Is(err, datadir.ErrInUse) || err == nil && d.isServiceRunning() {
		if others.needsMember() {
			return fmt.Errorf("the node in %s is running, so nothing was moved. %s", dir, others.advice())
		}
		return fmt.Errorf("the node in %s is running, so nothing was moved: stop it first, "+
			"as with 'systemctl stop lockd'", dir)
	}
	if err != nil {
		return err
	}
	if d.lock == nil {
		fmt.Fprintf(d.stdout, "There is nothing to set aside: %s does not exist.\n", dir)
		return nil
	}
	defer d.lock.Close()
	if _, err := os.Lstat(filepath.Join(dir, datadir.IdentityFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("data directory: %w", err)
	}
	var names []string
	for _, name := range nodeFiles {
		names = append(names, name+".new", name) // atomicfile may have been cut short
	}
	isResumed := setaside.IsUnfinished(dir) // the census may have lacked the key or the addresses
	folder, err := setaside.Move(dir, slices.DeleteFunc(names, d.isConfigured), time.Now())
	switch {
	case err != nil:
		return fmt.Errorf("set the files in %s aside: %w", dir, err)
	case folder == "":
		fmt.Fprintf(d.stdout, "There is nothing to set aside: %s has no data of a node.\n", dir)
		return nil
	}
	fmt.Fprintf(d.stdout, "Moved the node's data to %s. Nothing was deleted.\n", folder)
	if rest := otherFiles(dir); len(rest) > 0 {
		fmt.Fprintf(d.stdout, "These stay in %s: %s.\n", dir, strings.Join(rest, ", "))
	}
	undo := fmt.Sprintf(`undo this and start the node: sudo sh -c 'mv "%s"/* "%s"'`, folder, dir)
	if d.config.NameGiven && d.config.Name != member { // the configuration may be that of the next member already
		fmt.Fprintf(d.stdout, "Warning: that was the data of %s, not of %s. If you meant another directory, %s\n",
			member, d.config.Name, undo)
	}
	switch {
	case others.needsMember():
		fmt.Fprintf(d.stdout, "WARNING: without this data, the running members (%s) are not a majority. Unless you "+
			"give that cluster up, %s\n", strings.Join(others.running, ", "), undo)
	case isResumed && len(others.running) == 0:
		fmt.Fprintf(d.stdout, "WARNING: after the interruption, lockd cannot tell whether the other members need "+
			"this data. If 'lockctl status' there shows no leader and you want to keep that cluster, %s\n", undo)
	}
	fmt.Fprintln(d.stdout, "This machine can now join or create a cluster. Delete that folder when you are sure.")
	return nil
}

// isConfigured reports whether the configuration names the file of the directory, under any path.
func (d *Dir) isConfigured(name string) bool {
	c := d.config
	isThatFile := func(path string) bool { return host.IsSameFile(filepath.Join(c.DataDir, name), path) }
	return slices.ContainsFunc([]string{c.ClusterKey, c.Client.TLSCert, c.Client.TLSKey}, isThatFile)
}

// otherFiles returns the names in dir, except for folders that were set aside.
func otherFiles(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the list is for information only
	for _, entry := range entries {
		if !setaside.IsFolder(entry.Name()) {
			names = append(names, entry.Name())
		}
	}
	return names
}
