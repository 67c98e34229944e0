package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"lockd/api"
	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/auditlog"
	"lockd/internal/logdedupe"
	"lockd/internal/memberid"
	"lockd/metrics"
	"lockd/transport/httpapi"
	"lockd/transport/peer"
	"lockd/transport/peer/clonecheck"
)

// shutdownTimeout limits a graceful stop. systemd and container engines must wait longer.
const shutdownTimeout = 10 * time.Second

// closeGrace is the time that open connections have to receive their last answer
// after the node has stopped.
const closeGrace = time.Second

// services are the running parts of the process.
type services struct {
	program *program
	member  *member
	logger  hclog.Logger
	memory  *memory
	audit   *auditlog.Log // nil without --audit-log
	// restart has the node stop and the process execute lockd again. It is nil under a service manager.
	restart func()
	// fatal gets the reason why the process must end.
	fatal chan error

	// start sets these.
	checker  *clonecheck.Checker
	peers    *peer.Peer
	node     *cluster.Node
	api      *httpapi.Server
	registry *prometheus.Registry
	recorder *metrics.Recorder
	http     *http.Server
	listener net.Listener // for clients
	socket   net.Listener // for administrators; nil if there is none
	// serving counts the goroutine that serves the socket.
	serving sync.WaitGroup
}

// serveNode runs the node until ctx ends, then stops it gracefully and returns nil. It
// returns an error if the node cannot start or cannot go on.
func (p *program) serveNode(ctx context.Context, restart func()) (err error) {
	s := &services{
		program: p, restart: restart, fatal: make(chan error, 1),
		logger: logdedupe.New(&hclog.LoggerOptions{Name: "lockd", Level: p.level, JSONFormat: p.logFormat == "json", Output: p.log}),
		memory: limitMemory(availableMemory(os.DirFS("/")), os.Getenv),
	}
	if p.certificate != nil {
		p.certificate.logger = s.logger
	}
	if s.member, err = p.openMember(ctx, s.logger); err != nil {
		if ctx.Err() != nil { // it was stopped while it waited for the other nodes
			return nil
		}
		return err
	}
	if err := p.becomeServiceUser(); err != nil {
		return err
	}
	if s.audit, err = p.openAudit(s.member, s.logger); err != nil {
		return err
	}
	if s.audit != nil {
		defer s.audit.Close()
	}
	if err = s.start(ctx); err == nil {
		err = s.run(ctx)
	}
	return p.noteSuperseded(err)
}

// run serves clients until ctx ends or the node has to give up.
func (s *services) run(ctx context.Context) (err error) {
	p, m, logger := s.program, s.member, s.logger
	served := make(chan error, 1)
	go func() { served <- s.http.Serve(s.listener) }()
	if s.socket != nil {
		s.serving.Go(func() {
			if err := s.http.Serve(s.socket); !errors.Is(err, http.ErrServerClosed) {
				logger.Error("the Unix socket is no longer served", "error", err)
			}
		})
	}
	logger.Info("serving", "member", m.identity.ID, "cluster", m.identity.Cluster, "clients", p.node.ClientURL, "peers", p.peerAdvertise,
		"dir", p.node.DataDir, "memory_mib", s.memory.limit>>20, "version", version)
	upkeep := &upkeep{
		logger: logger, manager: p.manager, hangups: p.hangups, certificate: p.certificate, alive: s.node.Alive,
		reload: []func() error{m.reloadKeys(s.peers)},
		sample: func(ctx context.Context) { s.recorder.Run(ctx, s.tableSize) },
	}
	if s.audit != nil {
		upkeep.reload = append(upkeep.reload, func() error { s.audit.Reopen(); return nil })
	}
	stopUpkeep := upkeep.start()

	select {
	case <-ctx.Done():
		logger.Info("stopping", "timeout", shutdownTimeout)
		stopUpkeep()
		err = s.stop(shutdownTimeout)
		<-served
		if err == nil {
			logger.Info("stopped")
		}
		return err
	case err = <-served:
		stopUpkeep()
		return errors.Join(fmt.Errorf("serve clients: %w", err), s.stop(shutdownTimeout))
	case err = <-s.fatal:
		// A failed disk can block a graceful stop for ever, so leave at once.
		logger.Error("giving up", "error", err)
		return err
	}
}

// noteSuperseded returns the error with which the node ends. If the cluster has gone on without the node,
// it must not start again: two old members would be a majority whenever they cannot reach the new cluster.
func (o *options) noteSuperseded(err error) error {
	if errors.Is(err, peer.ErrSuperseded) {
		return errors.Join(err, datadir.MarkSuperseded(o.node.DataDir, err.Error()))
	}
	return err
}

// start opens both ports before it opens the log, so that a port in use is found
// early.
func (s *services) start(ctx context.Context) (err error) {
	o, m := s.program.options, s.member
	s.registry = prometheus.NewRegistry()
	s.recorder = metrics.NewRecorder(s.registry, o.node.Clock)
	if s.listener, err = listenClients(o.listen); err != nil {
		return explainListen("--listen", err)
	}
	if s.node, err = s.startMember(ctx); err != nil {
		return errors.Join(err, s.listener.Close())
	}
	var socketPath string
	if s.socket, socketPath, err = o.listenLocal(s.logger); err == nil {
		s.api, err = s.newAPI(socketPath)
	}
	if err != nil {
		if s.socket != nil {
			err = errors.Join(err, s.socket.Close())
		}
		return errors.Join(err, s.node.Shutdown(context.Background()), s.closePeers(), s.listener.Close())
	}
	s.http = s.api.HTTPServer()
	s.http.Handler = httpapi.Waiting(memberid.Name(m.identity.ID), s.node.Joining, s.http.Handler)
	s.listener = s.api.Listener(s.listener)
	if o.speaksTLS() {
		s.listener = tls.NewListener(s.listener, o.clientTLS(m.keys))
	}
	if s.socket != nil {
		s.socket = s.api.LocalListener(s.socket)
	}
	return nil
}

// startMember opens the peer port and starts the node once it has made sure that it is no copy
// of a running one.
func (s *services) startMember(ctx context.Context) (node *cluster.Node, err error) {
	var started atomic.Pointer[cluster.Node]
	meetings := watchedStore{clonecheck.File(filepath.Join(s.program.node.DataDir, datadir.MeetingsFile)), &started}
	s.checker, err = clonecheck.New(clonecheck.Config{ID: s.member.identity.ID, Store: meetings, OnFatal: s.giveUp})
	if err != nil {
		return nil, err
	}
	config := s.memberConfig()
	config.Checker = s.checker
	config.RemovalAdvice = func(id string) string {
		if node := started.Load(); node != nil {
			return node.RemovalAdvice(id)
		}
		return ""
	}
	config.Level = func() uint32 {
		if node := started.Load(); node != nil {
			return node.Level()
		}
		return 0
	}
	config.CheckJoin = func(id string, nonce uint64) (refusal string, known bool) {
		ctx, cancel := context.WithTimeout(ctx, checkJoinTimeout)
		defer cancel()
		node := started.Load()
		if node == nil || node.CatchUp(ctx) != nil {
			return "", false
		}
		return node.JoinRefusal(id, nonce), true
	}
	if s.peers, err = peer.Listen(config); err != nil {
		return nil, explainListen("--peer-listen", err)
	}
	if err = s.peers.Meet(ctx); len(s.fatal) > 0 { // a member has refused this one, which has not voted yet
		err = <-s.fatal
	}
	if err == nil {
		node, err = cluster.Start(s.nodeConfig())
	}
	if err != nil {
		return nil, errors.Join(err, s.closePeers())
	}
	started.Store(node)
	s.peers.Serve(node)
	return node, nil
}

// watchedStore tells the node of the writes to a file that changes every few seconds. An idle node
// would otherwise not notice that its disk has become slow.
type watchedStore struct {
	clonecheck.Store
	node *atomic.Pointer[cluster.Node]
}

func (w watchedStore) Save(text []byte) error {
	if node := w.node.Load(); node != nil {
		return node.WatchWrite(2, func() error { return w.Store.Save(text) }) // the file and its directory
	}
	return w.Store.Save(text)
}

func (s *services) closePeers() error {
	err := s.peers.Close()
	s.checker.Close()
	return err
}

// stop refuses new work, hands leadership over and closes everything. The API
// answers until the node has stopped, so that /readyz can say so.
func (s *services) stop(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	s.api.Drain()
	err := s.node.Shutdown(ctx)
	grace, cancel := context.WithTimeout(context.Background(), closeGrace)
	defer cancel()
	if s.http.Shutdown(grace) != nil {
		err = errors.Join(err, s.http.Close())
	}
	s.api.Close()
	s.serving.Wait()
	return errors.Join(err, s.closePeers())
}

func (s *services) tableSize() gate.Size {
	view, _, _, _ := s.node.Stale()
	return view.Size()
}

// requiresTokens reports whether clients need tokens even before the cluster has a user.
func (s *services) requiresTokens() bool { return s.member.identity.Closed || s.program.isExposed() }

func (s *services) newAPI(socketPath string) (*httpapi.Server, error) {
	o, m := s.program.options, s.member
	connections, err := maxConnections()
	if err != nil {
		return nil, fmt.Errorf("read the limit of open files: %w", err)
	}
	config := httpapi.DefaultConfig()
	config.Node = s.node
	config.NodeName = memberid.Name(m.identity.ID)
	config.ClusterID, config.Version, config.Restart = m.identity.Cluster, version, s.restart
	config.Hosts = o.hosts
	config.Socket, config.Membership = socketPath, memberAPI{m, s.peers}
	config.RequireToken, config.OwnAuthority = s.requiresTokens(), o.speaksTLS() && o.certificate == nil
	config.Proxies = o.proxyNetworks
	config.MaxConnections = connections
	config.Logger = s.logger.Named("http")
	config.ClientURL, config.Registry = o.node.ClientURL, s.registry
	config.Activity = func() api.Activity { return s.recorder.Activity(s.tableSize()) }
	s.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		&metrics.Gauges{Node: s.node, Version: version, Clock: o.node.Clock, CertificateExpiry: o.certificate.expiry},
	)
	return httpapi.New(config)
}

// peerConfig returns what the peer port needs before this node belongs to a cluster.
func (o *options) peerConfig(logger hclog.Logger) peer.Config {
	config := peer.DefaultConfig()
	config.Addr = o.peerListen
	config.Contacts, config.MaxLevel = o.contacts, gate.MaxLevel
	config.Logger = logger.Named("peer")
	for _, d := range []*time.Duration{
		&config.PingEvery, &config.PingTimeout, &config.DialTimeout, &config.ConnectTimeout, &config.RPCTimeout,
	} {
		*d = time.Duration(float64(*d) * o.timingMultiplier)
	}
	return config
}

// memberConfig returns what the peer port of a member needs.
func (s *services) memberConfig() peer.Config {
	o, m := s.program.options, s.member
	config := o.peerConfig(s.logger)
	config.ID, config.ClusterID = m.identity.ID, m.identity.Cluster
	config.Keys, config.Book = m.keys.Load, m.book
	config.HasBegun = func() bool {
		identity, err := datadir.ReadIdentity(o.node.DataDir)
		return err != nil || identity == nil || identity.HasBegun()
	}
	config.OnRefused = s.giveUp
	return config
}

// giveUp ends the process because of err. The first reason is enough.
func (s *services) giveUp(err error) {
	select {
	case s.fatal <- err:
	default:
	}
}

func (s *services) nodeConfig() cluster.Config {
	o, m := s.program.options, s.member
	config := o.node
	config.DataDirLock, config.Closed = s.program.dataDirLock, s.requiresTokens()
	config.Memory, config.Observer = s.memory.left, s.recorder
	if s.audit != nil {
		config.OnApply = func(a *fsm.Applied) { s.audit.Append(auditRecords(a)) }
	}
	config.ID, config.ClusterID = m.identity.ID, m.identity.Cluster
	if m.identity.Founder {
		config.Voters = []string{m.identity.ID}
	}
	config.JoinNonce, config.KnownMembers = m.identity.Nonce, m.others
	config.Version = version
	config.Transport = s.peers.RaftTransport()
	config.Link = s.peers
	config.Reader = cluster.Reader(httpapi.NewReader(config.Clock))
	config.Timing = config.Timing.Scale(o.timingMultiplier)
	config.Logger = s.logger
	config.OnFatal = s.giveUp
	return config
}

// explainListen adds what to do when a port cannot be opened.
func explainListen(flag string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: another program, or another lockd, uses this port; stop it or give another %s", err, flag)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w: no interface of this machine has that address; correct %s", err, flag)
	}
	return err
}
