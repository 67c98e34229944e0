package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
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
	"lockd/cluster/raftstore"
	"lockd/gate"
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

// serve runs the node until ctx ends, then stops it gracefully and returns nil. It
// returns an error if the node cannot start or cannot go on.
func serve(ctx context.Context, o *options, log io.Writer) error {
	logger := logdedupe.New(&hclog.LoggerOptions{
		Name: "lockd", Level: o.level, JSONFormat: o.logFormat == "json", Output: log,
	})
	memory := limitMemory(availableMemory(os.DirFS("/")), os.Getenv)
	o.node.Memory = memory.left
	if o.certificate != nil {
		o.certificate.logger = logger
	}
	m, err := openMember(ctx, o, logger)
	if err != nil {
		if ctx.Err() != nil { // it was stopped while it waited for the other nodes
			return nil
		}
		return err
	}
	if err := o.becomeServiceUser(); err != nil {
		return err
	}
	o.node.Closed = m.identity.Closed || o.isExposed()
	closeAudit, err := o.openAudit(m, logger)
	if err != nil {
		return err
	}
	defer closeAudit()
	fatal := make(chan error, 1)
	s, err := start(ctx, o, m, logger, fatal)
	if err != nil {
		return o.noteSuperseded(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.http.Serve(s.listener) }()
	if s.socket != nil {
		s.serving.Go(func() {
			if err := s.http.Serve(s.socket); !errors.Is(err, http.ErrServerClosed) {
				logger.Error("the Unix socket is no longer served", "error", err)
			}
		})
	}
	logger.Info("serving", "member", m.identity.ID, "cluster", m.identity.Cluster, "clients", o.node.ClientURL, "peers", o.peerAdvertise,
		"dir", o.node.DataDir, "memory_mib", memory.limit>>20, "version", version)
	care := &upkeep{logger: logger, manager: o.manager, hangups: o.hangups, reload: append(o.reload, m.reloadKeys(s.peers)), certificate: o.certificate, alive: s.node.Alive}
	care.sample = func(ctx context.Context) { s.recorder.Run(ctx, s.tableSize) }
	stopUpkeep := care.start()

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
	case err = <-fatal:
		// A failed disk can block a graceful stop for ever, so leave at once.
		logger.Error("giving up", "error", err)
		return o.noteSuperseded(err)
	}
}

// noteSuperseded returns the error with which the node ends. If the cluster has gone on without the node,
// it must not start again: two old members would be a majority whenever they cannot reach the new cluster.
func (o *options) noteSuperseded(err error) error {
	if errors.Is(err, peer.ErrSuperseded) {
		return errors.Join(err, raftstore.MarkSuperseded(o.node.DataDir, err.Error()))
	}
	return err
}

// start opens both ports before it opens the log, so that a port in use is found
// early.
func start(ctx context.Context, o *options, m *member, logger hclog.Logger, fatal chan error) (s *services, err error) {
	s = &services{registry: prometheus.NewRegistry()}
	s.recorder = metrics.NewRecorder(s.registry, o.node.Clock)
	o.node.Observer = s.recorder
	if s.listener, err = listenClients(o.listen); err != nil {
		return nil, explainListen("--listen", err)
	}
	if s.node, err = s.startMember(ctx, o, m, logger, fatal); err != nil {
		return nil, errors.Join(err, s.listener.Close())
	}
	if s.socket, err = o.listenLocal(logger); err == nil {
		s.api, err = s.newAPI(o, memberAPI{m, s.peers}, logger)
	}
	if err != nil {
		if s.socket != nil {
			err = errors.Join(err, s.socket.Close())
		}
		return nil, errors.Join(err, s.node.Shutdown(context.Background()), s.closePeers(), s.listener.Close())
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
	return s, nil
}

// startMember opens the peer port and starts the node once it has made sure that it is no copy
// of a running one.
func (s *services) startMember(ctx context.Context, o *options, m *member, logger hclog.Logger, fatal chan error) (node *cluster.Node, err error) {
	s.checker, err = clonecheck.New(clonecheck.Config{
		ID: m.identity.ID, Store: clonecheck.File(filepath.Join(o.node.DataDir, meetingsName)),
		OnFatal: func(err error) { giveUp(fatal, err) },
	})
	if err != nil {
		return nil, err
	}
	config := o.memberConfig(m, logger, fatal)
	config.Checker = s.checker
	var started atomic.Pointer[cluster.Node]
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
	config.JoinRefusal = func(id string, nonce uint64) string {
		return started.Load().JoinRefusal(id, nonce) // after CatchUp
	}
	config.CatchUp = func() bool {
		ctx, cancel := context.WithTimeout(ctx, config.DialTimeout/2)
		defer cancel()
		return started.Load() != nil && started.Load().CatchUp(ctx) == nil
	}
	if s.peers, err = peer.Listen(config); err != nil {
		return nil, explainListen("--peer-listen", err)
	}
	if err = s.peers.Meet(ctx); len(fatal) > 0 { // a member has refused this one, which has not voted yet
		err = <-fatal
	}
	if err == nil {
		node, err = cluster.Start(o.nodeConfig(m, logger, s.peers, fatal))
	}
	if err != nil {
		return nil, errors.Join(err, s.closePeers())
	}
	started.Store(node)
	s.peers.Serve(node)
	return node, nil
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

func (s *services) newAPI(o *options, m memberAPI, logger hclog.Logger) (*httpapi.Server, error) {
	connections, err := maxConnections()
	if err != nil {
		return nil, fmt.Errorf("read the limit of open files: %w", err)
	}
	config := httpapi.DefaultConfig()
	config.Node = s.node
	config.NodeName = memberid.Name(m.identity.ID)
	config.ClusterID, config.Version, config.Restart = m.identity.Cluster, version, o.restart
	config.Hosts = o.hosts
	config.Socket, config.Membership = o.socket, m
	config.RequireToken, config.OwnAuthority = o.node.Closed, o.speaksTLS() && o.certificate == nil
	config.Proxies = o.proxyNetworks
	config.MaxConnections = connections
	config.Logger = logger.Named("http")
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
	for _, d := range []*time.Duration{&config.PingEvery, &config.PingTimeout, &config.DialTimeout, &config.RPCTimeout} {
		*d = time.Duration(float64(*d) * o.timingMultiplier)
	}
	return config
}

// memberConfig returns what the peer port of a member needs.
func (o *options) memberConfig(m *member, logger hclog.Logger, fatal chan<- error) peer.Config {
	config := o.peerConfig(logger)
	config.ID, config.ClusterID = m.identity.ID, m.identity.Cluster
	config.Keys, config.Book = m.keys.Load, m.book
	config.HasBegun = func() bool {
		identity, err := raftstore.ReadIdentity(o.node.DataDir)
		return err != nil || identity == nil || identity.HasBegun()
	}
	config.OnRemoved = func(err error) { giveUp(fatal, err) }
	return config
}

// giveUp ends the process because of err. The first reason is enough.
func giveUp(fatal chan<- error, err error) {
	select {
	case fatal <- err:
	default:
	}
}

func (o *options) nodeConfig(m *member, logger hclog.Logger, peers *peer.Peer, fatal chan<- error) cluster.Config {
	config := o.node
	config.ID, config.ClusterID = m.identity.ID, m.identity.Cluster
	if m.identity.Founder {
		config.Voters = []string{m.identity.ID}
	}
	config.JoinNonce, config.KnownMembers = m.identity.Nonce, m.others
	config.Version = version
	config.Transport = peers.RaftTransport()
	config.Link = peers
	config.Reader = cluster.Reader(httpapi.NewReader(config.Clock))
	config.Timing = config.Timing.Scale(o.timingMultiplier)
	config.Logger = logger
	config.OnFatal = func(err error) { giveUp(fatal, err) }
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
