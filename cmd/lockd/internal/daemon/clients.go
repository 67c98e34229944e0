package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus/collectors"

	"lockd/api"
	"lockd/cluster"
	"lockd/cmd/lockd/internal/enroll"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/internal/clusterid"
	"lockd/internal/memberid"
	"lockd/metrics"
	"lockd/transport/httpapi"
	"lockd/transport/peer"
)

// startAPI opens the Unix socket, and prepares the HTTP server for it and for the client port. The node
// must have started.
func (d *daemon) startAPI() (err error) {
	if d.socket, d.socketPath, err = listenLocal(d.config, d.logger); err != nil {
		return err
	}
	if d.api, err = d.newAPI(d.socketPath); err != nil {
		if d.socket != nil {
			err = errors.Join(err, d.socket.Close())
		}
		return err
	}
	d.hasAPI.Store(true)
	d.http = d.api.HTTPServer()
	d.http.Handler = httpapi.Waiting(memberid.Name(d.member.Identity.ID), d.node.Joining, d.http.Handler)
	d.listener = d.api.Listener(watchedListener{d.listener, &d.outcomes.clientPort})
	if d.certificates != nil {
		d.listener = d.certificates.listener(d.listener)
	}
	if d.socket != nil {
		d.socket = d.api.LocalListener(watchedListener{d.socket, &d.outcomes.socket})
	}
	return nil
}

func (d *daemon) newAPI(socketPath string) (*httpapi.Server, error) {
	port, identity, process := &d.config.Client, d.member.Identity, &d.process
	connections, large, err := maxConnections()
	if err != nil {
		return nil, fmt.Errorf("read the limit of open files: %w", err)
	}
	server := httpapi.DefaultConfig()
	server.Node, server.Membership = d.node, memberAPI{d.member, d.peers}
	server.NodeName, server.ClusterID = memberid.Name(identity.ID), identity.Cluster
	server.Version, server.Restart = process.Version, process.Restart
	server.ClientURL, server.Hosts, server.Proxies, server.Socket = port.URL, port.Hosts, port.Proxies, socketPath
	server.IsContested, server.BeforeThaw = d.isContested, d.askFormerPeers
	server.SignInKeys = func() [][]byte { return d.member.Keys.Current().SignInKeys() }
	server.IsStopping = d.isMovingFleet.Load
	server.RequireToken = d.requiresAuthentication()
	if !clusterid.IsRestored(identity.Cluster) {
		server.Founders = len(d.config.Peer.Founders)
	}
	if d.certificates != nil {
		server.OwnAuthority = d.certificates.advertisesOwnAuthority
	}
	server.Clock, server.MachineClock = d.node.Now, time.Now
	server.MaxConnections, server.LargeConnections = connections, large
	server.Logger, server.Registry = d.logger.Named("http"), d.registry
	server.Activity = func() api.Activity { return d.recorder.Activity(d.tableSize()) }
	d.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		&metrics.Gauges{
			Node: d.node, Version: process.Version, Clock: time.Now, CertificateExpiry: process.Certificate.expiry,
			Obstacles: d.trials.count, Tasks: d.failingTasks, Outsiders: func() int { return len(d.outsiders()) },
		},
	)
	return httpapi.New(server)
}

// memoryLeft is the cluster.Config.Memory of the node.
func (d *daemon) memoryLeft() cluster.Memory {
	if !d.hasAPI.Load() {
		return d.memory.Left(0)
	}
	return d.memory.Left(d.api.ConnectionMemory())
}

// sampleTable feeds the charts of the web page until ctx is done. It begins when the node has caught up,
// so that they do not show the table of its last snapshot.
func (d *daemon) sampleTable(ctx context.Context) {
	for _, _, _, known := d.node.Stale(); !known; _, _, _, known = d.node.Stale() {
		if !chans.Sleep(ctx, 100*time.Millisecond) {
			return
		}
	}
	d.recorder.Run(ctx, d.tableSize)
}

func (d *daemon) tableSize() gate.Size {
	view, _, _, _ := d.node.Stale()
	return view.Size()
}

// memberAPI is the httpapi.Membership of a member.
type memberAPI struct {
	*enroll.Member
	peers *peer.Peer
}

func (m memberAPI) ClientAuthority() ([]byte, error) { return m.Keys.Current().ClientAuthority() }
func (m memberAPI) KeyFile() string                  { return m.Keys.Path() }
func (m memberAPI) Address(id string) string         { return m.Book.Address(id) }
func (m memberAPI) Trouble(id string) error          { return m.peers.Trouble(id) }

func (m memberAPI) ConstrainedAuthority(hosts []string) ([]byte, error) {
	return m.Keys.Current().ConstrainedAuthority(hosts)
}
