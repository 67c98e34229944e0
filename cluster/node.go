package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/diskwatch"
	"lockd/cluster/internal/outcomes"
	"lockd/cluster/parallelwrite"
	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/waitgroup"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Node is one member of the cluster. All methods may be called from any
// goroutine.
type Node struct {
	config Config
	id     raft.ServerID
	logger hclog.Logger

	raft      *raft.Raft
	fsm       *fsm.FSM
	stores    *raftstore.Stores
	log       *parallelwrite.Log
	transport *transport
	disk      diskwatch.Monitor
	health    health
	outcomes  *outcomes.Tracker
	freshness *freshness
	events    EventLog
	// bytesSinceSnapshot is the size of the entries applied since the last snapshot.
	bytesSinceSnapshot atomic.Uint64
	// appending has a token while an entry is handed to raft, and during a transfer of leadership.
	appending chan struct{}
	// reloading is held while raft's configuration is changed.
	reloading sync.Mutex
	// installing is the last snapshot that another node has sent, nil if there was none.
	installing atomic.Pointer[raft.InstallSnapshotRequest]

	// leading is the state of the term in which this node leads, ready or not; nil if
	// it does not lead.
	leading atomic.Pointer[leaderState]
	// latestTerm is the latest term that has begun in the table.
	latestTerm atomic.Pointer[term]
	// formerTerm is the latest term in which this node led and no longer leads.
	formerTerm atomic.Pointer[formerTerm]
	// leaderChanged is notified when there may be another leader.
	leaderChanged notifier
	usersChanged  notifier
	// usersIndex is the last entry that has changed the users.
	usersIndex atomic.Uint64
	// replayed is the last entry that was in the log when the node started.
	replayed uint64

	// joining says for what this node waits until it is a member; nil if it is one.
	joining atomic.Pointer[string]

	continuations atomic.Uint64
	memory        atomic.Int32
	level         atomic.Uint32

	routeMu    sync.Mutex
	lastRoute  *route
	batcher    *batcher
	forwarded  forwardedBatches
	waiters    waiters
	resumes    resumeQueues
	keepalives keepaliveSender
	tables     tables
	// resuming has a token for each request that is being resumed, serving one for each
	// request of another node that is being served, and reading one for each call of
	// Config.Reader.
	resuming, serving, reading chan struct{}

	// running ends, and stop is closed, when the loops must end.
	running  context.Context
	stop     <-chan struct{}
	endLoops context.CancelFunc
	loops    sync.WaitGroup
	// calls are the calls of the API in progress, tasks the goroutines of spawn.
	calls waitgroup.Group
	tasks waitgroup.Group
}

// term is what the table knows of a term of leadership.
type term struct {
	number    uint64
	leader    string
	clientURL string
	// applied is when this node applied the term's first command.
	applied time.Time
	// previous is the term before, without its own previous; nil if it is not known.
	previous *term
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
	var ended sync.Once
	onFatal := config.OnFatal
	config.OnFatal = func(err error) { ended.Do(func() { onFatal(err) }) }
	n := newNode(config)
	failed := make(chan error, 1)
	stores, err := raftstore.Open(raftstore.Config{
		Dir: config.DataDir, Lock: config.DataDirLock, Stores: config.Stores, Node: config.ID, ClusterID: config.ClusterID, Voters: config.Voters,
		SnapshotBytes: config.SnapshotBytes, WriteTimeout: config.Timing.StuckWrite, Logger: n.logger,
		OnAppend: config.Observer.Appended, Watch: n.disk.Watch,
		OnFatal: func(err error) {
			failed <- err
			config.OnFatal(err)
		},
	})
	if err != nil {
		return nil, err
	}
	n.stores = stores
	if err := n.startRaft(failed); err != nil {
		// After a failed write another one may hang, and Close with it.
		if stores.Close != nil && !errors.Is(err, raftstore.ErrWriteFailed) {
			err = errors.Join(err, stores.Close())
		}
		return nil, err
	}
	if config.JoinNonce != 0 && !n.isMember(n.id) {
		n.joining.Store(new("it has just started"))
	}
	n.batcher = newBatcher(n.config.Clock, n.currentRoute, &n.leaderChanged, n.grows, n.stop)
	for _, loop := range []func(){
		n.monitorLeadership, n.failSuperseded, n.batcher.run, n.takeSnapshots, n.watchMemory, n.compareTables, n.join,
		n.watchHealth, n.watchStops, func() { n.transport.campaigner.Run(n.running) },
	} {
		n.loops.Go(loop)
	}
	return n, nil
}

func newNode(config Config) *Node {
	n := &Node{
		config:   config,
		id:       raft.ServerID(config.ID),
		logger:   config.Logger.Named("cluster"),
		resuming: make(chan struct{}, MaxResumes),
		serving:  make(chan struct{}, MaxServed),
		reading:  make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		outcomes: outcomes.NewTracker(),

		appending: make(chan struct{}, 1),
	}
	n.running, n.endLoops = context.WithCancel(context.Background())
	n.stop = n.running.Done()
	n.waiters.all = make(map[*waiter]struct{})
	n.keepalives.node = n
	n.tables.run, n.tables.others = rand.Uint64(), make(map[raft.ServerID]comparedTable)
	n.fsm = fsm.New(fsm.Config{
		Logger: config.Logger.Named("fsm"), OnApply: n.applied, OnRestore: n.restored,
	})
	return n
}

// servers returns the members, as the latest configuration in this node's log has them. It
// may not be committed yet.
func (n *Node) servers() []raft.Server { return n.raft.GetConfiguration().Configuration().Servers }

func (n *Node) isMember(id raft.ServerID) bool {
	return slices.ContainsFunc(n.servers(), func(s raft.Server) bool { return s.ID == id })
}

func (n *Node) voters() []raft.ServerID { return votersOf(n.raft) }

func votersOf(r *raft.Raft) []raft.ServerID {
	var ids []raft.ServerID
	for _, server := range r.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			ids = append(ids, server.ID)
		}
	}
	return ids
}

// Events returns the log of the changes that this node applies.
func (n *Node) Events() *EventLog { return &n.events }

// Continuations returns how often this node, as the leader, had to propose that the table goes
// on with work that was too much for one log entry.
func (n *Node) Continuations() uint64 { return n.continuations.Load() }

// spawn runs work, which must end by itself, on a goroutine that Shutdown waits for. It
// returns false if the node is shutting down.
func (n *Node) spawn(work func()) bool {
	if !n.tasks.Add() {
		return false
	}
	go func() {
		defer n.tasks.Done()
		work()
	}()
	return true
}

// applied is called with what each entry did, on the goroutine that applies the log. It
// must not block.
func (n *Node) applied(a *fsm.Applied) {
	n.bytesSinceSnapshot.Add(a.Bytes)
	n.noteLevel(a.Level)
	n.outcomes.Applied(a)
	if l := n.leading.Load(); l != nil && l.term == a.Term {
		l.applied(a)
	}
	if a.AccessChange != nil {
		n.usersIndex.Store(a.Index)
		n.usersChanged.notify()
	}
	if n.config.OnApply != nil {
		n.config.OnApply(a)
	}
	n.config.Observer.Applied(a, a.Index <= n.replayed)
	n.events.publish(a)
	for i := range a.Outcomes {
		for j := range a.Outcomes[i].Events {
			switch e := &a.Outcomes[i].Events[j]; {
			case e.Kind == gate.EventLeader:
				n.beginTerm(term{number: e.Term, leader: e.Leader, clientURL: e.ClientURL})
			case e.Kind == gate.EventBroken && a.Index > n.replayed:
				// A warning would be merged with the other breaks of the same minute.
				n.logger.Info("hold broken by an operator", e.Name.Kind.String(), e.Name.Text, "run", e.Run,
					"token", e.Token, "by", e.By.User.Name(), "address", e.By.Address, "reason", e.Reason, "index", a.Index)
			}
		}
	}
}

// restored is called when a snapshot has replaced the table.
func (n *Node) restored(index uint64) {
	n.bytesSinceSnapshot.Store(0)
	n.events.restart(index)
	n.usersChanged.notify()
	c := n.fsm.Counters()
	n.noteLevel(c.Level())
	n.outcomes.Restored(c.Term)
	if c.Term > 0 {
		n.beginTerm(term{number: c.Term, leader: c.Leader, clientURL: c.ClientURL})
	}
}

func (n *Node) beginTerm(t term) {
	t.applied = time.Now()
	if latest := n.latestTerm.Load(); latest != nil {
		previous := *latest
		if previous.number == t.number { // the leader proposed it twice
			t.previous = previous.previous
		} else {
			previous.previous = nil
			t.previous = &previous
		}
	}
	n.latestTerm.Store(&t)
	n.leaderChanged.notify()
}

// Shutdown refuses new calls, transfers leadership to another member within three seconds,
// waits for the calls in progress, and closes the stores. Callers that wait for a late
// reply get ErrShuttingDown; their requests stay queued. If ctx ends first, the node
// stays half stopped and the process should end. Shutdown must be called once.
func (n *Node) Shutdown(ctx context.Context) error {
	n.calls.Close()
	n.closeWaiters()
	n.transferAway(ctx)
	n.endLoops()
	if err := n.finishWork(ctx); err != nil {
		return err
	}
	if err := n.stopRaft(ctx); err != nil {
		return err
	}
	n.transport.close()
	if n.stores.Close != nil {
		if err := n.stores.Close(); err != nil {
			return fmt.Errorf("close the stores: %w", err)
		}
	}
	return nil
}

// transferAway transfers leadership to another member and waits for the calls in
// progress, both within maxTransferTime.
func (n *Node) transferAway(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxTransferTime)
	defer cancel()
	var err error
	for l := n.leading.Load(); l != nil && len(n.servers()) > 1 && n.pause(ctx, nil) == nil; l = n.leading.Load() {
		if err = l.transfer(ctx, ""); err == nil {
			break
		}
	}
	if err != nil {
		n.logger.Warn("leadership not transferred", "error", err)
	}
	if err := n.calls.Wait(ctx); err != nil {
		n.logger.Warn("some calls were cut off", "error", err)
	}
}

// finishWork ends the loops and waits for all work in progress. Raft must still run: it
// forgets some futures when it stops.
func (n *Node) finishWork(ctx context.Context) error {
	n.forwarded.failIf(func(*forwardedBatch) bool { return true }, fmt.Errorf("%w: the node is shutting down", ErrOutcomeUnknown))
	ended := make(chan struct{})
	go func() {
		n.loops.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
		return fmt.Errorf("shutdown: loops: %w", ctx.Err())
	}
	if err := n.calls.Wait(ctx); err != nil {
		return fmt.Errorf("shutdown: calls: %w", err)
	}
	if err := n.tasks.Wait(ctx); err != nil {
		return fmt.Errorf("shutdown: proposals: %w", err)
	}
	return nil
}

func (n *Node) stopRaft(ctx context.Context) error {
	stopped := make(chan error, 1)
	future := n.raft.Shutdown()
	go func() {
		err := future.Error()
		// A write that failed has ended the node already.
		_, _ = n.log.Flush(), n.transport.votes.Saved().Wait()
		stopped <- err
	}()
	select {
	case err := <-stopped:
		return err
	case <-ctx.Done():
		return fmt.Errorf("shutdown: raft: %w", ctx.Err())
	}
}

// notifier wakes all goroutines that wait for a change. The zero value is ready to use.
type notifier struct {
	mu sync.Mutex
	ch chan struct{}
}

// changed returns a channel that the next notify closes. Call it before looking at the
// state, so that no change is missed.
func (s *notifier) changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch == nil {
		s.ch = make(chan struct{})
	}
	return s.ch
}

func (s *notifier) notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ch != nil {
		close(s.ch)
		s.ch = nil
	}
}
