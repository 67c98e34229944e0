package enroll

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/gate"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
)

// A Member is what the data directory contains about this node and its cluster. Any goroutine may call
// its methods.
type Member struct {
	Identity *datadir.Identity
	Keys     *KeyFile
	Book     *addressbook.Book
	// guessed is the first peer address that the node has chosen. It is empty if the operator has chosen one.
	guessed string
}

// AdoptAddress announces an address at which a newcomer has reached m, in place of a guessed one on which
// no other member relies. It reports whether it has. The node must then restart, because its client URL
// and its certificate follow from the peer address.
func (m *Member) AdoptAddress(address string) (bool, error) {
	parsed, err := netip.ParseAddrPort(address)
	isUsable := err == nil && parsed.Addr().IsGlobalUnicast() && address != m.guessed
	if !isUsable || m.Book.Address(m.Identity.ID) != m.guessed || len(m.Others()) > 0 {
		return false, nil
	}
	return true, m.Book.Announce(address)
}

// NextAddress returns the address that m should advertise now that its machine has lost the present one. The
// error says why there is none.
func (m *Member) NextAddress(ctx context.Context) (string, error) {
	if m.guessed == "" {
		return "", errors.New("lockd has not chosen it, so it stays: unless a router forwards it, set peer-advertise")
	}
	_, port, _ := net.SplitHostPort(m.Book.Address(m.Identity.ID))
	ip, failed := host.DefaultSource(), errors.New("the machine has no other permanent address")
	// A route alone could lead to another network, for example while a tunnel is down.
	for _, id := range m.Others() {
		failed = errors.New("no other member answers: if all have moved, set peer-advertise and peer")
		if ip, _ = host.Reach(ctx, m.Book.Address(id)); ip.IsGlobalUnicast() {
			break
		}
	}
	if ip = host.Lasting(ip); !ip.IsGlobalUnicast() {
		return "", failed
	}
	return net.JoinHostPort(ip.String(), port), nil
}

// isOwnChoice reports whether m advertises the address that join would choose.
func (m *Member) isOwnChoice() bool {
	own, _ := netip.ParseAddrPort(m.Book.Address(m.Identity.ID))
	return own.Addr().IsGlobalUnicast() && slices.ContainsFunc(m.Others(), func(id string) bool {
		other, err := netip.ParseAddrPort(m.Book.Address(id))
		source := host.RouteSource(other.String())
		return err == nil && (source == own.Addr() || host.Lasting(source) == own.Addr())
	})
}

// Others returns the ids of the other members that have an address.
func (m *Member) Others() []string {
	var ids []string
	for _, entry := range m.Book.Entries() {
		if entry.ID != m.Identity.ID {
			ids = append(ids, entry.ID)
		}
	}
	return ids
}

func (m *Member) otherAddresses() (addresses []string) {
	for _, id := range m.Others() {
		addresses = append(addresses, m.Book.Address(id))
	}
	return addresses
}

// HasChosenAddress reports whether the peer address comes from lockd, and not from the operator.
func (m *Member) HasChosenAddress() bool { return m.guessed != "" }

// Invite returns the command with which a new machine joins through m as the member id, and the time at
// which the command expires.
func (m *Member) Invite(id string) (command string, until time.Time) {
	return joinLine(m.Book.Address(m.Identity.ID), m.Keys.Current(), id)
}

// KeyIDs returns the ids of the cluster keys in use. The first key signs.
func (m *Member) KeyIDs() []string { return m.Keys.Current().IDs() }

// A KeyFile is a file with cluster keys. Any goroutine may call its methods.
type KeyFile struct {
	path string
	// joinScope is that of the member's cluster.
	joinScope string
	current   atomic.Pointer[clusterkey.Keys]
}

// readKeyFile reads the keys for a member of cluster, which is empty for a node without one.
func readKeyFile(path, cluster string) (*KeyFile, error) {
	k := &KeyFile{path: path, joinScope: clusterid.JoinScope(cluster)}
	return k, k.Reload()
}

// Current returns the keys that the file contained when it was last read.
func (k *KeyFile) Current() *clusterkey.Keys { return k.current.Load() }

// Reload reads the file again. If it returns an error, the keys stay as they were.
func (k *KeyFile) Reload() error { return k.ReloadIf(func([]string) error { return nil }) }

// ReloadIf is Reload, unless check returns an error for the ids of the keys in the file.
func (k *KeyFile) ReloadIf(check func(ids []string) error) error {
	keys, err := clusterkey.ReadFile(k.path)
	if err != nil {
		return err
	}
	if err := check(keys.IDs()); err != nil {
		return err
	}
	k.current.Store(keys.WithJoinScope(k.joinScope))
	return nil
}

// KeysFit reports whether two nodes with these ids of keys accept each other.
func KeysFit(a, b []string) bool { return slices.Contains(a, b[0]) && slices.Contains(b, a[0]) }

// CheckFile returns an error if the other members would refuse a node that starts with the file at path.
// check is as in ReloadIf, and is called only for other keys than those in use.
func (k *KeyFile) CheckFile(path string, check func(ids []string) error) error {
	stored, err := clusterkey.ReadFile(path)
	if err != nil {
		return fmt.Errorf("the next start would fail at the cluster key: %w", err)
	}
	used, next := k.Current().IDs(), stored.IDs()
	if slices.Equal(used, next) {
		return nil
	}
	if !KeysFit(used, next) {
		return fmt.Errorf("the next start would leave the cluster: %s has the keys %v, and %v are in use", path, next, used)
	}
	if err := check(next); err != nil {
		return fmt.Errorf("the next start would leave the cluster: %w", err)
	}
	return nil
}

// Path returns the path of the file, absolute if possible.
func (k *KeyFile) Path() string {
	if path, err := filepath.Abs(k.path); err == nil {
		return path
	}
	return k.path
}

// PeerConfig returns the configuration of a peer port for the node id, as far as it is the same with
// and without a cluster. The caller adds an address book.
func PeerConfig(c *config.Config, id string, keys func() *clusterkey.Keys, logger hclog.Logger) peer.Config {
	p := peer.DefaultConfig()
	p.Addr, p.ID, p.Keys = c.Peer.Listen, id, keys
	p.Contacts = c.Peer.Contacts
	p.MinLevel, p.MaxLevel = gate.MinLevel, gate.MaxLevel
	p.Logger = logger.Named("peer")
	for _, d := range []*time.Duration{&p.PingEvery, &p.PingTimeout, &p.DialTimeout, &p.ConnectTimeout, &p.RPCTimeout} {
		*d = time.Duration(float64(*d) * c.TimingMultiplier)
	}
	return p
}
