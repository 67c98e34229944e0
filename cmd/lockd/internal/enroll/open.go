package enroll

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"lockd/cluster/datadir"
	"lockd/internal/clusterid"
	"lockd/internal/memberid"
	"lockd/transport/peer/bootstrap"
)

// A DecideFunc finds out with the other nodes in --initial-cluster which cluster the node id belongs to.
// It may wait until they respond.
type DecideFunc func(ctx context.Context, id string, keys *KeyFile) (*bootstrap.Decision, error)

// Open reads the member from the directory and announces its peer address. With --initial-cluster or
// --dev, an empty directory first becomes that of a new member. With several nodes in that list, Open calls
// decide for that.
func (d *Dir) Open(ctx context.Context, decide DecideFunc) (*Member, error) {
	c := d.config
	if err := cmp.Or(d.checkAccess(), d.lockIfExists()); err != nil {
		return nil, err
	}
	identity, err := datadir.ReadIdentity(c.DataDir)
	if err != nil {
		return nil, err
	}
	// A member without a log may have tried to join a cluster that is gone, so it asks the other nodes again.
	if identity == nil || !identity.HasBegun() && len(c.Peer.Founders) > 1 {
		if identity, err = d.newIdentity(ctx, identity, decide); err != nil {
			return nil, err
		}
	}
	m, err := d.loadMember(identity, c.Peer.Advertise)
	if err != nil {
		return nil, err
	}
	if err := c.ResolveAddresses(m.Book.Address(identity.ID)); err != nil {
		return nil, err
	}
	if err := c.CheckDev(); err != nil {
		return nil, err
	}
	if err := m.Book.Announce(c.Peer.Advertise); err != nil {
		return nil, err
	}
	return m, d.noteChoice(m)
}

// loadMember reads the files of a member that may start. It announces address, unless that is empty.
func (d *Dir) loadMember(identity *datadir.Identity, address string) (*Member, error) {
	if err := d.checkMayStart(identity); err != nil {
		return nil, err
	}
	return d.readFiles(identity, address)
}

// readFiles is loadMember for any member.
func (d *Dir) readFiles(identity *datadir.Identity, address string) (m *Member, err error) {
	m = &Member{Identity: identity}
	if m.Keys, err = readKeyFile(d.config.KeyPath(), identity.Cluster); err != nil {
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	m.Book, err = d.openBook(identity.ID, address)
	return m, err
}

// noteChoice records whether the node has chosen its address. Once that is gone, the machine cannot tell.
func (d *Dir) noteChoice(m *Member) error {
	if !d.isHostGiven {
		if m.guessed = m.Identity.GuessedAddress; m.guessed == "" && m.isOwnChoice() {
			m.guessed = d.config.Peer.Advertise
		}
	}
	if m.guessed == m.Identity.GuessedAddress {
		return nil
	}
	stored, err := datadir.ReadIdentity(d.config.DataDir)
	if err != nil {
		return err
	}
	stored.GuessedAddress = m.guessed
	return stored.Write(d.config.DataDir)
}

func (d *Dir) checkMayStart(identity *datadir.Identity) error {
	switch c, name := d.config, memberid.Name(identity.ID); {
	case identity.Unfinished:
		return fmt.Errorf("'lockd init --from' or 'lockd recover' was cut short in %s: run the same command again",
			c.DataDir)
	case identity.Superseded != "":
		return errors.New(identity.Superseded)
	case c.NameGiven && c.Name != name:
		return fmt.Errorf("%s has the data of %s, not of %s: correct --name or --data-dir", c.DataDir, name, c.Name)
	}
	return nil
}

// newIdentity gives an empty directory its identity. If last is not nil, it is the identity of a member
// that had not joined yet. It stays the same if its cluster still exists.
func (d *Dir) newIdentity(ctx context.Context, last *datadir.Identity, decide DecideFunc) (*datadir.Identity, error) {
	c := d.config
	if err := c.ResolveAddresses(""); err != nil {
		return nil, err
	}
	if d.NeedsSetup() {
		return nil, d.explainEmpty()
	}
	if len(c.Peer.Founders) <= 1 {
		if err := c.CheckDev(); err != nil {
			return nil, err
		}
		return d.foundAlone(datadir.Identity{Cluster: clusterid.New()})
	}
	keys, err := readKeyFile(c.ClusterKey, "")
	if err != nil {
		return nil, fmt.Errorf("--cluster-key: %w", err)
	}
	id, err := memberid.New(c.Name, rand.Reader)
	if err != nil {
		return nil, err
	}
	decision, err := decide(ctx, id, keys)
	if err != nil {
		return nil, err
	}
	if decision.Founds && c.Source.WithoutFlags {
		return nil, d.explainEmpty()
	}
	if last != nil && last.Cluster == decision.ClusterID && memberid.Name(last.ID) == c.Name {
		return last, nil
	}
	identity := datadir.Identity{ID: id, Cluster: decision.ClusterID, Founder: decision.Founds}
	if !identity.Founder {
		if identity.Nonce, err = joinNonce(c.DataDir, id); err != nil {
			return nil, err
		}
	}
	return &identity, d.create(identity, nil, decision.Book)
}

// NeedsSetup reports whether the node refuses to start on an empty directory. That directory may belong to a member
// that has lost its disk, and a second cluster would grant the same locks.
func (d *Dir) NeedsSetup() bool {
	c := d.config
	if c.Source.Installed { // a list of one would stay in the file after other members have joined
		return len(c.Peer.Founders) <= 1
	}
	return len(c.Peer.Founders) == 0 && !c.Dev
}

func (d *Dir) explainEmpty() error {
	return fmt.Errorf("%s is empty, so this machine belongs to no cluster. "+
		"If it was a member, mount the volume that has the data. If that is lost, %s. "+
		"For a new cluster, run 'lockd init' on the first machine and 'lockd join' on the others. "+
		"For a throw-away node, run 'lockd --dev'", d.config.DataDir, d.rejoinAdvice())
}
