package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/enroll"
	"lockd/cmd/lockd/internal/host"
	"lockd/cmd/lockd/internal/memory"
	"lockd/internal/applyguard"
	"lockd/internal/auditlog"
	"lockd/internal/chans"
	"lockd/internal/logdedupe"
	"lockd/internal/othercluster"
	"lockd/metrics"
	"lockd/transport/httpapi"
	"lockd/transport/peer"
	"lockd/transport/peer/clonecheck"
)

const (
	// shutdownTimeout limits a graceful stop. systemd and container engines must wait longer.
	shutdownTimeout = 10 * time.Second
	// closeGrace is the time that open connections have to receive their last response after the node
	// has stopped.
	closeGrace = time.Second
)

// Process is what a node needs from the process that runs it.
type Process struct {
	Version string
	// Log gets the log lines. It must not block.
	Log io.Writer
	// LogErr says why Log loses lines. It may be nil.
	LogErr func() error
	// Hangups delivers SIGHUP.
	Hangups <-chan os.Signal
	// Certificate is that of --tls-cert, or nil.
	Certificate *Certificate
	// NextConfig loads the configuration as the next start would.
	NextConfig func() (*config.Config, error)
	// Creates reports whether the service manager creates a directory before each start.
	Creates func(dir string) bool
	// DropPrivileges is called once, after the member's files are read and before the node starts.
	DropPrivileges func() error
	// Restart must cancel the context of Run, and have the process execute lockd again when Run has
	// returned. It is nil if the process cannot restart itself.
	Restart func()
	// Reexec is like Restart, but also works under a service manager, which is not told that the node
	// stops. It is nil if the process cannot execute lockd again.
	Reexec func()
}

// daemon has the running parts of a node.
type daemon struct {
	config  *config.Config
	process Process
	logger  hclog.Logger
	memory  *memory.Watcher
	member  *enroll.Member
	audit   *auditlog.Log // nil without --audit-log
	// fatal gets the reason why the process must exit.
	fatal chan error
	// halted gets the reason instead if a log entry has hit a bug.
	halted chan error
	// isReexecuting is set when the node has called Process.Reexec.
	isReexecuting atomic.Bool
	isMovingFleet atomic.Bool
	trials        trials
	outcomes      outcomes
	// begun is set once hasBegun has found a log.
	begun atomic.Bool
	// hasAPI is set after api. The node asks for its tasks and its memory before that.
	hasAPI atomic.Bool
	// formerTrouble is the result of the last askFormerPeers.
	formerTrouble atomic.Pointer[error]
	// rejoining restarts an empty node whose cluster was superseded.
	rejoining sync.Once
	// reloadingKeys is held during a reload of the cluster key. keysPending has a token after a failed one.
	reloadingKeys sync.Mutex
	keysPending   chan struct{}

	// start sets these.
	registry *prometheus.Registry
	recorder *metrics.Recorder
	checker  *clonecheck.Checker
	guard    *othercluster.Guard
	peers    *peer.Peer
	node     *cluster.Node
	late     *lateNode
	api      *httpapi.Server
	http     *http.Server
	listener net.Listener // for clients
	socket   net.Listener // for administrators; nil if there is none
	// certificates is nil if the client port speaks plain HTTP.
	certificates *clientTLS
	// beganWithOtherAuthority says that --tls-cert named the client URL's host at the start. Clients may then trust
	// only its CA, so the next files must name that host, too.
	beganWithOtherAuthority bool
	// socketPath is empty if there is no socket.
	socketPath string
	// serving counts the goroutine that serves the socket.
	serving sync.WaitGroup
}

// Run runs the node in dir until ctx is cancelled, then stops it gracefully and returns nil. It returns
// an error if the node cannot start or cannot go on. The process must then exit. dir must be the
// directory of c. Run sets the memory limit of the process.
func Run(ctx context.Context, c *config.Config, dir *enroll.Dir, process Process) (err error) {
	options := &hclog.LoggerOptions{Name: "lockd", Level: c.LogLevel, JSONFormat: c.LogJSON, Output: process.Log}
	d := &daemon{
		config: c, process: process, logger: logdedupe.New(options),
		fatal: make(chan error, 1), halted: make(chan error, 1), keysPending: make(chan struct{}, 1),
		memory: memory.Limit(memory.Available(os.DirFS("/")), os.Getenv), trials: trials{wanted: make(chan struct{}, 1)},
	}
	defer d.memory.Close()
	if process.Certificate != nil {
		process.Certificate.logger = d.logger
	}
	if d.member, err = dir.Open(ctx, d.decideCluster); err != nil {
		if ctx.Err() != nil { // it was stopped while it waited for the other nodes
			return nil
		}
		return err
	}
	if err := process.DropPrivileges(); err != nil {
		return err
	}
	if d.audit, err = openAudit(c, d.member.Identity.Cluster, d.logger); err != nil {
		return err
	}
	if d.audit != nil {
		defer d.audit.Close()
	}
	following, stopFollowing := context.WithCancel(ctx)
	var follower sync.WaitGroup
	defer follower.Wait()
	defer stopFollowing()
	follower.Go(func() { d.followAddress(following) }) // the start may wait for members that cannot reach this one
	err = d.startAndServe(ctx, dir.HeldLock())
	if errors.Is(err, peer.ErrSuperseded) {
		// The cluster has gone on without this node, which must not start again: two old members would be
		// a majority whenever they cannot reach the new cluster.
		return errors.Join(err, datadir.MarkSuperseded(c.DataDir, err.Error()))
	}
	return err
}

// startAndServe returns when the node has stopped or halted. The table of a halted node blocks its readers for
// good, and a start or a stop may be among them. Their goroutine is then left to the exit of the process.
func (d *daemon) startAndServe(ctx context.Context, dirLock io.Closer) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, stop)
	stopped := make(chan error, 1)
	go func() {
		err := d.start(running, dirLock)
		if err == nil {
			err = d.serve(running)
		}
		stopped <- err
	}()
	select {
	case err := <-stopped:
		return err
	case err := <-d.halted:
		detach() // a halted node must not begin a graceful stop
		d.logger.Error("giving up", "error", err)
		return err
	}
}

// start opens both ports before it opens the log, so that a port in use is found early.
func (d *daemon) start(ctx context.Context, dirLock io.Closer) (err error) {
	d.registry = prometheus.NewRegistry()
	d.recorder = metrics.NewRecorder(d.registry, time.Now)
	if port := &d.config.Client; port.SpeaksTLS() {
		d.certificates = newClientTLS(port, d.process.Certificate, d.member.Keys.Current)
		d.beganWithOtherAuthority = !d.certificates.advertisesOwnAuthority()
	}
	if d.listener, err = listenClients(d.config.Client.Listen); err != nil {
		return host.ExplainListen("--listen", err)
	}
	if err := d.startNode(ctx, dirLock); err != nil {
		return errors.Join(err, d.listener.Close())
	}
	if err := d.startAPI(); err != nil {
		return errors.Join(err, d.node.Shutdown(context.Background()), d.closePeers(), d.listener.Close())
	}
	return nil
}

// serve serves clients until ctx is cancelled or the node has to give up.
func (d *daemon) serve(ctx context.Context) (err error) {
	served := make(chan error, 1)
	go func() { served <- d.http.Serve(d.listener) }()
	if d.socket != nil {
		d.serving.Go(func() {
			if err := d.http.Serve(d.socket); !errors.Is(err, http.ErrServerClosed) {
				d.logger.Error("the Unix socket is no longer served", "error", err)
			}
		})
	}
	c, identity := d.config, d.member.Identity
	d.logger.Info("serving", "member", identity.ID, "cluster", identity.Cluster, "clients", c.Client.URL,
		"peers", c.Peer.Advertise, "dir", c.DataDir, "memory_mib", d.memory.LimitBytes()>>20,
		"version", d.process.Version)
	m := &maintenance{
		Process: &d.process, logger: d.logger, reload: []func() error{d.reloadKeys}, alive: d.node.Alive,
		loops:         []func(context.Context){d.sampleTable, d.runTrials, d.retryKeys, d.runGuard, d.watchFormerPeers},
		processGoesOn: d.isReexecuting.Load, told: &d.outcomes.manager,
	}
	if d.audit != nil {
		m.reload = append(m.reload, func() error { d.audit.Reopen(); return nil })
	}
	stopMaintenance := m.start()

	select {
	case <-ctx.Done():
		d.logger.Info("stopping", "timeout", shutdownTimeout)
		stopMaintenance()
		err = d.stop(d.moveFleet())
		<-served
		if err == nil {
			d.logger.Info("stopped")
		}
		return err
	case err = <-served:
		stopMaintenance()
		return errors.Join(fmt.Errorf("serve clients: %w", err), d.stop(shutdownTimeout))
	case err = <-d.fatal:
		// A failed disk can block a graceful stop for ever, so leave at once.
		d.logger.Error("giving up", "error", err)
		return err
	}
}

// stop refuses new work, hands leadership over and closes everything. The API responds until the node
// has stopped, so that /readyz can say so.
func (d *daemon) stop(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	d.api.Drain()
	err := d.node.Shutdown(ctx)
	grace, cancel := context.WithTimeout(context.Background(), closeGrace)
	defer cancel()
	if d.http.Shutdown(grace) != nil {
		err = errors.Join(err, d.http.Close())
	}
	d.api.Close()
	d.serving.Wait()
	return errors.Join(err, d.closePeers())
}

// giveUp makes Run return err. The first reason is enough.
func (d *daemon) giveUp(err error) {
	if _, hasHitBug := errors.AsType[*applyguard.Failure](err); hasHitBug {
		chans.TrySend(d.halted, err)
		return
	}
	chans.TrySend(d.fatal, err)
}

// requiresAuthentication reports whether clients need API tokens even before the cluster has a user.
func (d *daemon) requiresAuthentication() bool {
	return d.member.Identity.Closed || d.config.IsExposed()
}
