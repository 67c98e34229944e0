package enroll

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer"
)

// ErrRunning says that this machine is a member already, and that its node runs. It is no failure.
var ErrRunning = errors.New("the node is already running")

// repeatInit is Init for a directory that belongs to a member. It prints new join lines while the
// cluster lacks members, because the first ones may have expired.
func (d *Dir) repeatInit(ctx context.Context, identity *datadir.Identity) error {
	m, err := d.readMember(identity)
	if err != nil {
		return err
	}
	address, _ := netip.ParseAddrPort(m.Book.Address(identity.ID))
	if identity.Founder && !identity.Closed && len(m.Others()) == 0 && address.Addr().IsLoopback() {
		return fmt.Errorf("%s has the data of a local cluster that 'lockd init' did not create, and that may need "+
			"no tokens: start it with lockd alone, give another --data-dir, or run 'lockd set-aside' to start over",
			d.config.DataDir)
	}
	if err := d.confirmMember(ctx, m, ""); err != nil {
		return err
	}
	names := usualNames(identity.ID)
	for _, id := range m.Others() {
		names = slices.DeleteFunc(names, func(name string) bool { return name == memberid.Name(id) })
	}
	missing := names[:min(len(names), max(0, usualSize-1-len(m.Others())))]
	if err := d.printInvitations(m.Book.Address(identity.ID), m.Keys.Current(), missing); err != nil {
		return err
	}
	return d.runningError()
}

// repeatJoin is Join for a directory that belongs to a member. The line may be used or expired.
func (d *Dir) repeatJoin(
	ctx context.Context, identity *datadir.Identity, contact string, line *clusterkey.Token,
) error {
	m, err := d.readMember(identity)
	if err != nil {
		return err
	}
	isOwnLine := line.ID == identity.ID // the key may have been rotated since
	if !isOwnLine && !m.Keys.Current().HaveMade(line) {
		return d.otherClusterError(identity, d.takeCensus(ctx, identity),
			"the join line is for another cluster, or older than the cluster key")
	}
	if isOwnLine {
		contact = "" // the address may belong to another cluster by now
	}
	if err := d.confirmMember(ctx, m, contact); err != nil {
		return err
	}
	switch name := memberid.Name(line.ID); {
	case isOwnLine:
	case name != memberid.Name(identity.ID):
		fmt.Fprintf(d.stdout, "The join line for %s was not used here: run it on that machine.\n", name)
	default:
		fmt.Fprintf(d.stdout, "The join line for %s was not used here. Only if the current data is damaged, "+
			"stop the node and run 'lockd set-aside' first.\n", name)
	}
	return d.runningError()
}

func (d *Dir) otherClusterError(identity *datadir.Identity, others census, cause string) error {
	return fmt.Errorf("%s has the data of %s, a member of cluster %s, and %s. Nothing was changed. %s. "+
		"For a second node, give another --data-dir",
		d.config.DataDir, memberid.Name(identity.ID), identity.Cluster, cause, others.advice())
}

// readMember reads the files of a member that may start. It locks the directory unless the node runs.
func (d *Dir) readMember(identity *datadir.Identity) (*Member, error) {
	if err := d.lockIfExists(); err != nil && !errors.Is(err, datadir.ErrInUse) {
		return nil, err
	}
	return d.loadMember(identity, "")
}

// runningError returns ErrRunning if another process has locked the directory of a member.
func (d *Dir) runningError() error {
	if d.lock == nil {
		return ErrRunning
	}
	return nil
}

// confirmMember prints that m is a member, unless another node knows better. contact is a further
// address to ask, or empty. If the node is stopped, confirmMember stores its configured peer address.
func (d *Dir) confirmMember(ctx context.Context, m *Member, contact string) error {
	c, id := d.config, m.Identity.ID
	known := m.Book.Address(id)
	if err := c.ResolveAddresses(known); err != nil {
		return err
	}
	if c.Peer.Advertise != known {
		if err := host.CheckAdvertised(c); err != nil {
			return err
		}
	}
	answers, err := d.askOthers(ctx, m, contact)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.stdout, "This machine is already a member of cluster %s, as %s.\n",
		m.Identity.Cluster, memberid.Name(id))
	if answers == 0 && len(m.Others()) > 0 {
		fmt.Fprintln(d.stdout, "Warning: no other member answers at present.")
	}
	if d.lock != nil {
		return m.Book.Announce(c.Peer.Advertise)
	}
	fmt.Fprintln(d.stdout, "Its node is running with its original settings. Nothing was changed.")
	if c.Peer.Advertise != known {
		fmt.Fprintf(d.stdout, "Warning: its node is running with the address %s. To change that to %s, "+
			"stop the node and run this command again.\n", known, c.Peer.Advertise)
	}
	return nil
}

// askOthers returns how many other members respond. It returns an error if one says that m was removed,
// or that the cluster has gone on without it, or if the node at contact belongs to another cluster.
func (d *Dir) askOthers(ctx context.Context, m *Member, contact string) (answers int, err error) {
	self, addresses := m.Identity, m.otherAddresses()
	if contact != "" {
		addresses = append(addresses, contact)
	}
	replies, err := d.greetAll(ctx, self.ID, m.Keys.Current(), addresses)
	others := m.count(replies)
	for _, r := range replies {
		switch {
		case errors.Is(r.err, peer.ErrRemoved):
			return 0, fmt.Errorf("this machine is no longer a member: %w", r.err)
		case r.ClusterID == "" || r.ClusterID == self.Cluster || r.ID == self.ID:
		case clusterid.Supersedes(r.ClusterID, self.Cluster):
			cause := fmt.Sprintf("%s has continued without this node, as cluster %s", memberid.Name(r.ID), r.ClusterID)
			return 0, d.otherClusterError(self, others, cause)
		case r.address == contact:
			return 0, d.otherClusterError(self, others, "the join line is for cluster "+r.ClusterID)
		}
	}
	return len(others.running), err
}
