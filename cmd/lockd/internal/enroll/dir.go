package enroll

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/internal/clusterkey"
	"lockd/transport/peer/addressbook"
)

// A Dir is the data directory of this node, which may not exist yet. Only one goroutine may use it.
type Dir struct {
	config           *config.Config
	stdout           io.Writer
	isServiceRunning func() bool
	// lock is nil until lockIfExists has found the directory.
	lock io.Closer
}

// NewDir returns the data directory of c, without touching it. The methods of Dir resolve the addresses
// of c, and tell the operator on stdout what to do next. isServiceRunning reports whether the node runs
// as the installed service.
func NewDir(c *config.Config, stdout io.Writer, isServiceRunning func() bool) *Dir {
	return &Dir{config: c, stdout: stdout, isServiceRunning: isServiceRunning}
}

// HeldLock returns the lock on the directory. It is not nil after another method has succeeded. The
// caller passes it to the node, or closes it.
func (d *Dir) HeldLock() io.Closer { return d.lock }

// lockIfExists makes sure that no other process uses the directory, if there is one.
func (d *Dir) lockIfExists() (err error) {
	if d.lock == nil && datadir.Exists(d.config.DataDir) {
		d.lock, err = datadir.Lock(d.config.DataDir)
	}
	return err
}

// lockUnused is lockIfExists, but returns an error if this node is a member already.
func (d *Dir) lockUnused() error {
	found, err := datadir.ReadIdentity(d.config.DataDir)
	switch {
	case err != nil:
		return err
	case found != nil && found.HasBegun():
		return fmt.Errorf("%s has the data of %s, a member of cluster %s: start it with lockd alone, "+
			"stop its node and move it away, or give another --data-dir", d.config.DataDir, found.ID, found.Cluster)
	case d.isServiceRunning(): // with a directory that was moved away
		return errors.New("a node still runs on this machine: stop it with 'systemctl stop lockd'")
	}
	return d.lockIfExists()
}

// create writes the files of a new member, with the keys unless they are nil.
func (d *Dir) create(identity datadir.Identity, keys *clusterkey.Keys, others []addressbook.Entry) error {
	if err := datadir.Create(d.config.DataDir); err != nil {
		return err
	}
	if err := d.lockIfExists(); err != nil {
		return err
	}
	return datadir.CreateIdentity(d.config.DataDir, identity, func() error {
		if keys != nil {
			if err := keys.WriteFile(d.config.KeyPath()); err != nil {
				return fmt.Errorf("write the cluster key: %w", err)
			}
		}
		book, err := d.openBook(identity.ID, d.config.Peer.Advertise)
		if err == nil {
			_, err = book.Merge(others)
		}
		return err
	})
}

func (d *Dir) openBook(id, address string) (*addressbook.Book, error) {
	return addressbook.Open(filepath.Join(d.config.DataDir, datadir.AddressesFile), id, address)
}
