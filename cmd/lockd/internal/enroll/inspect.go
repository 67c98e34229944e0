package enroll

import (
	"errors"
	"fmt"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
)

// Inspect resolves the addresses as a start of the node would, and checks the cluster key and the
// identity against the configuration. The identity is nil for an empty directory. Inspect neither locks
// nor writes, so a node may be running.
func (d *Dir) Inspect() (*datadir.Identity, error) {
	c, known := d.config, ""
	identity, err := datadir.ReadIdentity(c.DataDir)
	if err != nil {
		return nil, err
	}
	if err := d.checkNotHalfMoved(); err != nil {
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
	return identity, errors.Join(keyErr, host.Resolve(c, known))
}

// IsInUse reports whether another process has locked the directory.
func (d *Dir) IsInUse() bool {
	lock, err := datadir.Lock(d.config.DataDir)
	if err == nil {
		_ = lock.Close() // nothing was written
	}
	return errors.Is(err, datadir.ErrInUse)
}
