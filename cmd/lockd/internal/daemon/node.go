package daemon

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"sync/atomic"
	"time"

	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/enroll"
	"lockd/cmd/lockd/internal/host"
	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/transport/httpapi"
	"lockd/transport/peer"
	"lockd/transport/peer/clonecheck"
)

// startNode opens the peer port, and starts the node once it has made sure that it is no copy of a
// running one. The node closes dirLock.
func (d *daemon) startNode(ctx context.Context, dirLock io.Closer) (err error) {
	late := &lateNode{ctx: ctx}
	d.late = late
	d.guard = d.openGuard()
	meetings := watchedStore{clonecheck.File(filepath.Join(d.config.DataDir, datadir.MeetingsFile)), late}
	d.checker, err = clonecheck.New(clonecheck.Config{ID: d.member.Identity.ID, Store: meetings, OnFatal: d.giveUp})
	if err != nil {
		return err
	}
	if d.peers, err = peer.Listen(d.peerConfig(late)); err != nil {
		return host.ExplainListen("--peer-listen", err)
	}
	if err = d.peers.Meet(ctx); len(d.fatal) > 0 { // a member has refused this one, which has not voted yet
		err = <-d.fatal
	}
	if err == nil {
		d.node, err = cluster.Start(d.nodeConfig(dirLock))
	}
	if err != nil {
		return errors.Join(err, d.closePeers())
	}
	late.started.Store(d.node)
	d.peers.Serve(d.node)
	return nil
}

func (d *daemon) closePeers() error {
	err := d.peers.Close()
	d.checker.Close()
	return err
}

func (d *daemon) peerConfig(members peer.Membership) peer.Config {
	m := d.member
	port := enroll.PeerConfig(d.config, m.Identity.ID, m.Keys.Current, d.logger)
	port.ClusterID, port.Book = m.Identity.Cluster, m.Book
	port.Checker, port.Membership, port.OnRefused = d.checker, members, d.onRefused
	port.Guard = d.guard
	if d.process.Reexec != nil {
		port.AdoptAddress = d.adoptAddress
	}
	port.HasBegun = d.hasBegun
	return port
}

// hasBegun reports whether the node has a log. Each dial asks, so only a newcomer reads the disk for it.
func (d *daemon) hasBegun() bool {
	if d.member.Identity.HasBegun() || d.begun.Load() {
		return true
	}
	identity, err := datadir.ReadIdentity(d.config.DataDir)
	if err != nil || identity == nil {
		return true
	}
	if identity.HasBegun() {
		d.begun.Store(true)
	}
	return identity.HasBegun()
}

func (d *daemon) nodeConfig(dirLock io.Closer) cluster.Config {
	c, identity := d.config, d.member.Identity
	node := cluster.DefaultConfig()
	node.ID, node.ClusterID = identity.ID, identity.Cluster
	node.DataDir, node.DataDirLock = c.DataDir, dirLock
	if identity.Founder {
		node.Voters = []string{identity.ID}
	}
	node.Closed = d.requiresAuthentication()
	node.JoinNonce, node.KnownMembers = identity.Nonce, d.member.Others
	node.ClientURL, node.Hosts, node.Version = c.Client.URL, c.Client.Hosts, d.process.Version
	node.KeyIDs, node.CertificateValidity = d.member.KeyIDs, d.certificates.validity
	node.Obstacles = d.obstacles
	node.Transport, node.Link = d.peers.RaftTransport(), d.peers
	node.Reader = httpapi.NewReader(d.late.now)
	node.Timing = node.Timing.Scale(c.TimingMultiplier)
	node.Timing.SnapshotCheck, node.TrailingLogs = c.Snapshots.Interval, c.Snapshots.TrailingLogs
	node.SnapshotEntries, node.SnapshotBytes = c.Snapshots.Entries, c.Snapshots.Bytes
	node.Logger, node.Memory, node.OnFatal = d.logger, d.memoryLeft, d.giveUp
	node.Observer = changeLogger{Observer: d.recorder, logger: d.logger.Named("changes")}
	node.HistoryBytes = d.memory.HistoryBytes()
	if d.audit != nil {
		node.OnApply = func(a *fsm.Applied) { d.audit.Append(auditRecords(a)) }
	}
	return node
}

// lateNode is the peer.Membership of a node that starts after its peer port. The port must open first,
// because the node may start only when the other members have confirmed that it is no copy. Until then
// lateNode knows of no removed member and no level, and has newcomers try again.
type lateNode struct {
	// ctx is cancelled when the daemon stops.
	ctx     context.Context
	started atomic.Pointer[cluster.Node]
}

func (l *lateNode) RemovalAdvice(id string) string {
	if node := l.started.Load(); node != nil {
		return node.RemovalAdvice(id)
	}
	return ""
}

func (l *lateNode) now() time.Time {
	if node := l.started.Load(); node != nil {
		return node.Now()
	}
	return time.Now()
}

func (l *lateNode) Level() uint32 {
	if node := l.started.Load(); node != nil {
		return node.Level()
	}
	return 0
}

func (l *lateNode) CheckJoin(id string, nonce uint64) (refusal string, known bool) {
	ctx, cancel := context.WithTimeout(l.ctx, enroll.CheckJoinTimeout)
	defer cancel()
	node := l.started.Load()
	if node == nil || node.CatchUp(ctx) != nil {
		return "", false
	}
	// The node has caught up, so a name that is taken and a full cluster are certain, too.
	_, result := node.Members().Apply(&membership.Join{ID: id, Nonce: nonce})
	if result.Code == membership.NameTaken || result.Code == membership.Full {
		return result.Message, true
	}
	return node.JoinRefusal(id, nonce), true
}

// watchedStore tells the node of the writes to a file that changes every few seconds. An idle node
// would otherwise not notice that its disk has become slow.
type watchedStore struct {
	clonecheck.Store
	node *lateNode
}

func (w watchedStore) Save(text []byte) error {
	if node := w.node.started.Load(); node != nil {
		return node.WatchWrite(2, func() error { return w.Store.Save(text) }) // the file and its directory
	}
	return w.Store.Save(text)
}
