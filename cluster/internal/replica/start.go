package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/parallelwrite"
	"lockd/cluster/internal/quiesce"
	"lockd/cluster/internal/rafttransport"
	"lockd/cluster/internal/votestore"
	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/limiter"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Config configures a Replica. Its functions, except Reader, must not block.
type Config struct {
	// Storage says where the stores are. Start sets its WriteTimeout, Logger, Watch and OnFatal.
	Storage raftstore.Config
	// Network carries raft's messages. It must implement raft.WithPreVote.
	Network raft.Transport
	// These are as in cluster.Config.
	SnapshotEntries, SnapshotBytes, TrailingLogs uint64
	Reader                                       func(view *gate.View, index uint64, left TTLLeft, query []byte) []byte
	// Logger is the parent of the loggers of raft and the FSM.
	Logger hclog.Logger

	// Opened may refuse to start on the stores that were opened.
	Opened func(raft.StableStore) error
	// Applied is told what each entry did, in order. replayed says that the entry was in the log when
	// the node started.
	Applied func(entry *fsm.Applied, replayed bool)
	// Restored is told when a snapshot has replaced the table. term is the latest one in it.
	Restored func(index, term uint64)
	// AwaitsLog reports whether this node leads, and a member that answers has not caught up.
	AwaitsLog func() bool
	// Accepted is as in rafttransport.Config.
	Accepted func(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time)
}

// New returns a Replica that has not started. The other parts of a node can be built on it.
func New(e *env.Env) *Replica {
	readers := max(1, runtime.GOMAXPROCS(0)/2)
	r := &Replica{env: e, reading: limiter.New(readers, readers), logLock: make(chan struct{}, 1)}
	r.freshness.term = func() uint64 { return r.votes.Term() }
	r.freshness.applied = func() (index, term uint64) {
		if t := r.LatestTerm(); t != nil {
			term = t.Number
		}
		return r.Applied(), term
	}
	r.detector = election.NewDetector(e.Timing.Heartbeat, r.leaderChanged.Notify)
	return r
}

// Start opens the stores and starts raft. It returns while the table still catches up.
func (r *Replica) Start(config Config) error {
	r.config = config
	r.fsm = fsm.New(fsm.Config{Logger: config.Logger.Named("fsm"), OnApply: r.applied, OnRestore: r.restored})
	storage, failed := config.Storage, make(chan error, 1)
	storage.WriteTimeout, storage.Logger, storage.Watch = r.env.Timing.StuckWrite, r.env.Logger, r.disk.Watch
	storage.OnFatal = func(err error) {
		failed <- err
		r.env.Fatal(err)
	}
	var err error
	if r.stores, err = raftstore.Open(storage); err != nil {
		return err
	}
	if err := r.startRaft(failed); err != nil {
		// After a failed write another one may hang, and Close with it.
		if r.stores.Close != nil && !errors.Is(err, raftstore.ErrWriteFailed) {
			err = errors.Join(err, r.stores.Close())
		}
		return err
	}
	r.env.Loop(r.takeSnapshots)
	r.env.Loop(r.transport.Campaign)
	return nil
}

// startRaft starts raft and begins to pass it the messages of the other nodes. It stores the term
// first, so that a node whose disk takes no writes does not start. failed says that a write hangs.
func (r *Replica) startRaft(failed <-chan error) (err error) {
	if err := cmp.Or(r.config.Opened(r.stores.Stable), r.loadLevel()); err != nil {
		return err
	}
	if r.log, err = parallelwrite.New(r.stores.Log); err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	r.replayed = r.log.Durable()
	cached, err := raft.NewLogCache(logCacheEntries, clearedLog{r.log, r.fsm.Applied})
	if err != nil {
		return fmt.Errorf("log cache: %w", err)
	}
	if r.votes, err = votestore.New(r.stores.Stable, r.saveVote); err != nil {
		return fmt.Errorf("read the vote: %w", err)
	}
	select {
	case <-r.votes.Saved().Done():
		err = r.votes.Saved().Wait()
	case err = <-failed:
	}
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	r.pacer = quiesce.New(r.env.Timing.Lease / 5)
	r.transport = rafttransport.New(r.env, rafttransport.Config{
		Network: r.config.Network, Log: r.log, Entries: cached, Votes: r.votes, Pacer: r.pacer,
		Detector: r.detector, Disk: &r.disk, Applied: r.fsm.Applied, CheckSpace: r.checkSpace,
		Accepted: r.config.Accepted, Heard: r.freshness.heard, CheckEntry: r.fsm.Check,
	})
	r.raft, err = raft.NewRaft(r.raftConfig(), r.log.FSM(&lockTable{r.fsm, r}), r.votes.Log(r.pacer.Log(cached)),
		r.votes, r.votes.Snapshots(r.stores.Snapshots), r.transport)
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	r.readLoggedUsers()
	// The transport changes only timeouts, and keeps them valid.
	r.transport.Open(r.raft, func(change func(*raft.ReloadableConfig)) { _ = r.reload(change) })
	return nil
}

func (r *Replica) saveVote(v raftstore.Vote) error {
	if err := r.log.BeginTerm(v.Term); err != nil {
		return err
	}
	return raftstore.SaveVote(r.stores.Stable, v)
}

// Stop stops raft and closes the stores. All work in progress must be over, because raft forgets some
// futures when it stops.
func (r *Replica) Stop(ctx context.Context) error {
	stopped := make(chan error, 1)
	future := r.raft.Shutdown()
	go func() {
		err := future.Error()
		// A write that failed was reported as fatal already.
		_, _ = r.log.Flush(), r.votes.Saved().Wait()
		stopped <- err
	}()
	select {
	case err := <-stopped:
		if err != nil {
			return err
		}
	case <-ctx.Done():
		return fmt.Errorf("shutdown: raft: %w", ctx.Err())
	}
	r.transport.Stop()
	if r.stores.Close != nil {
		if err := r.stores.Close(); err != nil {
			return fmt.Errorf("close the stores: %w", err)
		}
	}
	return nil
}

// raftConfig returns raft's configuration.
func (r *Replica) raftConfig() *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = r.env.ID
	conf.HeartbeatTimeout = r.env.Timing.Heartbeat
	conf.ElectionTimeout = r.env.Timing.Election
	conf.LeaderLeaseTimeout = r.env.Timing.Lease
	conf.CommitTimeout = r.env.Timing.Commit
	// A follower whose responses are lost gets the same entries again and again, and cuts
	// its log meanwhile. It must keep the entry before them. Otherwise the leader would
	// send it a snapshot older than its own.
	conf.TrailingLogs = max(r.config.TrailingLogs, MinTrailingLogs)
	conf.MaxAppendEntries = int(min(rafttransport.MaxAppendEntries, conf.TrailingLogs-1))
	// With a buffered channel, an entry could be appended after Apply's timeout.
	conf.BatchApplyCh = false
	// Only Stop stops raft, after all work in progress is over.
	conf.ShutdownOnRemove = false
	// Without pre-vote, a member that comes back from a partition would depose a
	// healthy leader.
	conf.PreVoteDisabled = false
	// Raft would otherwise report each metric of a peer under two names.
	conf.NoLegacyTelemetry = true
	// takeSnapshots decides instead, because raft does not count bytes.
	conf.SnapshotInterval = rareSnapshots
	conf.Logger = r.config.Logger.Named("raft")
	return conf
}
