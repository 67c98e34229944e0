package cluster

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/compare"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/proposer"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"
	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/waitgroup"

	"github.com/hashicorp/go-hclog"
)

// Node is one member of the cluster. All methods may be called from any goroutine.
//
// Each part is built on those before it, and none knows the Node.
type Node struct {
	config  Config
	env     *env.Env
	replica *replica.Replica
	// peers calls other nodes, and server serves their calls.
	peers      *rpc.Client
	server     *rpc.Server
	tables     *compare.Checker
	tracker    *batcher.Tracker
	leadership *leader.Leadership
	router     *router.Router
	proposer   *proposer.Proposer
	waiters    *proposer.Waiters

	// failed counts the checks of Alive that have failed in a row, and failure is the last error.
	failed  atomic.Int32
	failure atomic.Pointer[error]
	// waitsFor says for what this node waits until it is a member; nil if it is one.
	waitsFor atomic.Pointer[string]
	// memory is the Memory that was measured last.
	memory atomic.Int32

	used   *usedTokens
	events EventLog
	// calls counts the calls of the API in progress.
	calls waitgroup.Group
}

// Start opens the stores, bootstraps or rejoins the cluster, and returns while the node
// still catches up. The errors wrap ErrConfig or an error of package raftstore, or come
// from the disk.
//
// The node handles the requests that other nodes send over their Link. The caller must
// register it there.
func Start(config Config) (*Node, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	n := newNode(config)
	if config.HistoryBytes > 0 {
		n.events.log.Shrink(config.HistoryBytes)
	}
	err := n.replica.Start(replica.Config{
		Storage: raftstore.Config{
			Dir: config.DataDir, Lock: config.DataDirLock, Stores: config.Stores, Node: config.ID,
			ClusterID: config.ClusterID, Voters: config.Voters, SnapshotBytes: config.SnapshotBytes,
			OnAppend: config.Observer.Appended,
		},
		Network: config.Transport, Logger: config.Logger, Reader: config.Reader,
		SnapshotEntries: config.SnapshotEntries, SnapshotBytes: config.SnapshotBytes, TrailingLogs: config.TrailingLogs,
		Opened: n.tables.Load, Applied: n.applied, Restored: n.restored, Accepted: n.leadership.Accepted,
		AwaitsLog: n.leadership.AwaitsLog,
	})
	if err != nil {
		return nil, err
	}
	if config.JoinNonce != 0 && !n.replica.IsMember(n.env.ID) {
		n.waitsFor.Store(new("it has just started"))
		n.env.Loop(n.join)
	}
	n.proposer.Start()
	n.env.Loop(n.leadership.Run)
	n.env.Loop(n.monitor)
	n.env.Loop(n.watchLeader)
	n.env.Loop(n.watchMemory)
	n.env.Loop(n.reportUses)
	n.env.Loop(func() { n.tables.Run(n.leadership.ResignTo) })
	if reporter, ok := config.Link.(StopReporter); ok {
		n.env.Loop(func() { n.replica.WatchStops(reporter.Stopped()) })
	}
	return n, nil
}

// newNode connects the parts of a node, and starts none.
func newNode(config Config) *Node {
	e := env.New(config.ID, env.Timing(config.Timing), config.Clock, config.Logger.Named("cluster"), config.OnFatal)
	if config.wallClock != nil {
		e.ClusterClock.Machine = config.wallClock
	}
	r := replica.New(e)
	n := &Node{config: config, env: e, replica: r, server: rpc.NewServer(e), tracker: batcher.NewTracker()}
	n.used = newUsedTokens()
	n.peers = rpc.NewClient(e, config.Link, r)
	n.tables = compare.New(e, r, n.peers, n.server, config.DataDir)
	n.leadership = leader.New(e, r, n.server, leader.Config{
		Peers: n.peers, Tables: n.tables, Tracker: n.tracker,
		ClientURL: config.ClientURL, RequireTokens: config.Closed, Committed: config.Observer.Committed,
	})
	n.router = router.New(e, r, n.leadership, n.peers, n.server)
	n.proposer = proposer.New(e, r, n.router, config.Link, n.tracker)
	n.waiters = proposer.NewWaiters(n.proposer)
	n.server.Handle(rpc.KindStatus, n.serveStatus)
	return n
}

// Serve responds to a request that another node has sent over its Link. It owns payload, and does not block.
// reply may be called from any goroutine until it was called with last set; it must not block, and owns its
// payload. ctx is cancelled when the connection closes or the caller cancels.
func (n *Node) Serve(ctx context.Context, kind byte, payload []byte, reply func(payload []byte, last bool)) {
	if kind == rpc.KindProposeTagged {
		n.proposer.Serve(ctx, payload, reply)
	} else {
		n.server.Serve(ctx, kind, payload, reply)
	}
}

// Now returns the cluster's time, with which the times in the lock table must be compared (rule 11). Until the node
// has heard from a leader, that is the time of its machine.
func (n *Node) Now() time.Time { return n.env.ClusterClock.Now() }

// Events returns the log of the changes that this node applies.
func (n *Node) Events() *EventLog { return &n.events }

// applied is called with what each entry did, on the goroutine that applies the log. It must not block.
func (n *Node) applied(a *fsm.Applied, replayed bool) {
	n.tracker.Applied(a)
	n.leadership.Applied(a)
	if n.config.OnApply != nil {
		n.config.OnApply(a)
	}
	n.config.Observer.Applied(a, replayed)
	n.events.log.Publish(a)
	if !replayed {
		logBreaks(n.env.Logger, a)
	}
}

func logBreaks(logger hclog.Logger, a *fsm.Applied) {
	for i := range a.Outcomes {
		for j := range a.Outcomes[i].Events {
			if e := &a.Outcomes[i].Events[j]; e.Kind == gate.EventBroken {
				// A warning would be merged with the other breaks of the same minute.
				logger.Info("hold broken by an operator", e.Name.Kind.String(), e.Name.Text, "run", e.Run,
					"token", e.Token, "by", e.By.User.Name(), "address", e.By.Address, "reason", e.Reason,
					"index", a.Index)
			}
		}
	}
}

// restored is called when a snapshot has replaced the table.
func (n *Node) restored(index, term uint64) {
	n.events.log.Restart(index)
	n.tracker.Restored(term)
}

// Shutdown refuses new calls, transfers leadership to another member within three seconds, waits for the
// calls in progress, and closes the stores. Callers that wait for a late reply get ErrShuttingDown; their
// requests stay queued. If ctx is done first, the node stays half stopped and the process should exit.
// Shutdown must be called once.
func (n *Node) Shutdown(ctx context.Context) error {
	n.calls.Close()
	n.waiters.Close()
	soon, cancel := context.WithTimeout(ctx, leader.MaxTransferTime)
	defer cancel()
	if err := n.leadership.Resign(soon); err != nil {
		n.env.Logger.Warn("leadership not transferred", "error", err)
	}
	if err := n.calls.Wait(soon); err != nil {
		n.env.Logger.Warn("some calls were cut off", "error", err)
	}
	n.env.Stop()
	n.proposer.FailForwarded()
	if err := n.env.Wait(ctx, &n.calls); err != nil {
		return fmt.Errorf("shutdown: %w", err)
	}
	return n.replica.Stop(ctx)
}
