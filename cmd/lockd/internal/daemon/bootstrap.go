package daemon

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"lockd/cmd/lockd/internal/enroll"
	"lockd/cmd/lockd/internal/host"
	"lockd/transport/httpapi"
	"lockd/transport/peer/bootstrap"
)

// decideCluster is an enroll.DecideFunc. While it waits for the other nodes, the client port reports for
// what. It closes both ports before it returns.
func (d *daemon) decideCluster(ctx context.Context, id string, keys *enroll.KeyFile) (*bootstrap.Decision, error) {
	c := d.config
	var waiting atomic.Value
	waiting.Store("it has just started")
	listener, err := listenClients(c.Client.Listen)
	if err != nil {
		return nil, host.ExplainListen("--listen", err)
	}
	if c.Client.SpeaksTLS() {
		listener = newClientTLS(&c.Client, d.process.Certificate, keys.Current).listener(listener)
	}
	server := &http.Server{
		Handler:     httpapi.Waiting(c.Name, func() string { return waiting.Load().(string) }, nil),
		ReadTimeout: closeGrace, WriteTimeout: closeGrace,
		ErrorLog: d.logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer func() { _ = server.Close(); <-served }()

	port := enroll.PeerConfig(c, id, keys.Current, d.logger)
	for _, founder := range c.Peer.Founders {
		port.Founding = append(port.Founding, founder.Name)
	}
	peers, err := enroll.Listen(port, c.Peer.Advertise)
	if err != nil {
		return nil, err
	}
	// The service manager may start the next node only when this one is ready.
	m := &maintenance{
		Process: &d.process, logger: d.logger, reload: []func() error{keys.Reload},
		alive: func(context.Context) error { return nil },
	}
	stopLoops := m.startLoops()
	defer stopLoops()
	decision, err := bootstrap.Decide(ctx, peers, c.Peer.Founders, c.Name, func(reason string) {
		if waiting.Swap("it waits for "+reason) != "it waits for "+reason {
			d.logger.Info("waiting for the other nodes", "for", reason)
		}
	})
	return decision, errors.Join(err, peers.Close())
}
