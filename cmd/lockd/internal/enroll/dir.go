package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/clusterkey"
	"lockd/internal/setaside"
	"lockd/transport/peer/addressbook"
)

// A Dir is the data directory of this node, which may not exist yet. Only one goroutine may use it.
type Dir struct {
	// CheckHost returns an error if a node could not start on this machine. Init, Join and Restore call
	// it before they write, when the addresses are resolved. The caller may set it.
	CheckHost func() error
	// Force has Init, Restore and Recover ignore the nodes that only call this machine, or have another key.
	Force bool
	// AllowNewCA has Restore continue even if the credentials files of the backup's users will not trust the node.
	AllowNewCA bool

	config           *config.Config
	stdout           io.Writer
	isServiceRunning func() bool
	// isAddressGiven says that the operator has configured a peer address, and isHostGiven more than its port.
	isAddressGiven, isHostGiven bool
	// lock is nil until lockIfExists has found the directory.
	lock io.Closer
}

// NewDir returns the data directory of c, without touching it. The methods of Dir resolve the addresses
// of c, and tell the operator on stdout what to do next. isServiceRunning reports whether the node runs
// as the installed service.
func NewDir(c *config.Config, stdout io.Writer, isServiceRunning func() bool) *Dir {
	listenHost, _, _ := net.SplitHostPort(c.Peer.Listen)
	return &Dir{
		CheckHost: func() error { return nil },
		config:    c, stdout: stdout, isServiceRunning: isServiceRunning,
		isAddressGiven: c.Peer.HasAddress(),
		isHostGiven:    c.Peer.Advertise != "" || !host.IsWildcard(listenHost),
	}
}

// HeldLock returns the lock on the directory. It is not nil after another method has succeeded. The
// caller passes it to the node, or closes it.
func (d *Dir) HeldLock() io.Closer { return d.lock }

// lockIfExists makes sure that no other process uses the directory, if there is one, and that SetAside
// was not cut short in it.
func (d *Dir) lockIfExists() error {
	locked := d.lockOnly()
	err := d.checkNotHalfMoved()
	if err != nil && d.lock != nil {
		err, d.lock = errors.Join(err, d.lock.Close()), nil
	}
	return cmp.Or(err, locked)
}

func (d *Dir) lockOnly() (err error) {
	if d.lock == nil && datadir.Exists(d.config.DataDir) {
		d.lock, err = datadir.Lock(d.config.DataDir)
	}
	return err
}

func (d *Dir) checkNotHalfMoved() error {
	if setaside.IsUnfinished(d.config.DataDir) {
		return fmt.Errorf("'lockd set-aside' was cut short in %s: run it again", d.config.DataDir)
	}
	return nil
}

// lockUnused is lockIfExists, but returns an error if this node is a member already.
func (d *Dir) lockUnused(ctx context.Context) error {
	dir := d.config.DataDir
	found, err := datadir.ReadIdentity(dir)
	switch {
	case err != nil:
		return err
	case found != nil && found.HasBegun():
		return fmt.Errorf("%s has the data of %s, a member of cluster %s, so nothing was changed. %s",
			dir, found.ID, found.Cluster, d.takeCensus(ctx, found).advice())
	case d.isServiceRunning(): // with a directory that was moved away
		return errors.New("a node is still running on this machine: stop it with 'systemctl stop lockd'")
	}
	if err := cmp.Or(d.checkNotHalfMoved(), d.checkNoLinks(), d.checkComplete(found)); err != nil {
		return err
	}
	return d.lockIfExists()
}

// checkSettings resolves the addresses of a new member, and returns an error if its node could not start.
// known is as in Config.ResolveAddresses.
func (d *Dir) checkSettings(known string) error {
	if err := host.Resolve(d.config, known); err != nil {
		return err
	}
	return d.CheckHost()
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
