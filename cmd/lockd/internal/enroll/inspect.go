package enroll

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/setaside"
)

// Inspect resolves the addresses as a start of the node would, and checks the cluster key and the
// identity against the configuration. The identity is nil for an empty directory. Inspect neither locks
// nor writes, so a node may be running.
func (d *Dir) Inspect() (*datadir.Identity, error) {
	c, known := d.config, ""
	if err := d.checkAccess(); err != nil {
		return nil, err
	}
	identity, err := datadir.ReadIdentity(c.DataDir)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(d.checkNotHalfMoved(), d.checkNoLinks(), d.checkComplete(identity)); err != nil {
		return nil, err
	}
	if identity != nil {
		book, err := d.openBook(identity.ID, "")
		if err != nil {
			return nil, err
		}
		if err := d.checkMayStart(identity); err != nil {
			return nil, err
		}
		known = book.Address(identity.ID)
	} else if c.Source.Installed && !c.Peer.HasAddress() { // only init and join fill that directory
		c.Peer.AdvertiseIP(guessIP())
	}
	var keyErr error
	if identity != nil || c.ClusterKey != "" {
		if _, err := readKeyFile(c.KeyPath(), ""); err != nil {
			keyErr = fmt.Errorf("%w: --cluster-key: %w", config.ErrUsage, err)
		}
	}
	if err := host.Resolve(c, known); err != nil {
		return identity, errors.Join(keyErr, err)
	}
	return identity, errors.Join(keyErr, c.CheckDev())
}

// checkComplete returns an error if the identity or the votes are there without the other.
func (d *Dir) checkComplete(identity *datadir.Identity) error {
	dir := d.config.DataDir
	switch hasVotes := datadir.Exists(filepath.Join(dir, datadir.StateFile)); {
	case identity == nil && hasVotes:
		return fmt.Errorf("%w: %s has the votes of a node but no %s: restore that file, or run 'lockd set-aside'",
			datadir.ErrIncomplete, dir, datadir.IdentityFile)
	case identity != nil && identity.HasLog && !identity.Unfinished && !hasVotes:
		return fmt.Errorf("%w: %s has no %s; restore that file, or: %s",
			datadir.ErrIncomplete, dir, datadir.StateFile, setaside.Remedy)
	}
	return nil
}

// checkNoLinks returns an error if datadir.MakePrivate would refuse a symbolic link.
func (d *Dir) checkNoLinks() error {
	dir := d.config.DataDir
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // the node skips folders that it may not read, and may be deleting files
		case entry.IsDir() && setaside.IsFolder(name):
			return fs.SkipDir
		case entry.Type()&fs.ModeSymlink != 0:
			return fmt.Errorf("%s is a symbolic link, which lockd does not follow in its directory: "+
				"replace it with its target", filepath.Join(dir, name))
		}
		return nil
	})
}

// checkAccess returns an error if this process cannot use a file of the node's, because another user has it.
func (d *Dir) checkAccess() error {
	dir := d.config.DataDir
	for _, name := range append([]string{"."}, nodeFiles...) {
		if name == datadir.KeyFile && isReadable(filepath.Join(dir, name)) { // it is only read
			continue
		}
		if err := filepath.WalkDir(filepath.Join(dir, name), func(path string, _ fs.DirEntry, _ error) error {
			if err := host.CheckOwner(path, dir); err != nil || name != "." {
				return err
			}
			return fs.SkipAll
		}); err != nil {
			return err
		}
	}
	return nil
}

func isReadable(path string) bool {
	_, err := os.ReadFile(path)
	return err == nil
}

// IsInUse reports whether another process has locked the directory.
func (d *Dir) IsInUse() bool {
	lock, err := datadir.Lock(d.config.DataDir)
	if err == nil {
		_ = lock.Close() // nothing was written
	}
	return errors.Is(err, datadir.ErrInUse)
}
