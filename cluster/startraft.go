package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/votestore"
	"lockd/cluster/parallelwrite"
	"lockd/cluster/quiesce"
	"lockd/cluster/raftstore"

	"github.com/hashicorp/raft"
)

// startRaft starts raft and begins to pass it the messages of the other nodes. It stores the term
// first, so that a node whose disk takes no writes does not start. failed says that a write hangs.
func (n *Node) startRaft(failed <-chan error) error {
	if err := cmp.Or(checkNotWrong(n.stores.Stable), n.loadLevel()); err != nil {
		return err
	}
	n.loadDispute()
	log, err := parallelwrite.New(n.stores.Log)
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	if n.replayed, err = log.LastIndex(); err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	cached, err := raft.NewLogCache(logCacheEntries, log)
	if err != nil {
		return fmt.Errorf("log cache: %w", err)
	}
	votes, err := votestore.New(n.stores.Stable, func(v raftstore.Vote) error {
		if err := log.BeginTerm(v.Term); err != nil {
			return err
		}
		return raftstore.SaveVote(n.stores.Stable, v)
	})
	if err != nil {
		return fmt.Errorf("read the vote: %w", err)
	}
	select {
	case <-votes.Saved().Done():
		err = votes.Saved().Wait()
	case err = <-failed:
	}
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	n.log = log
	n.freshness = &freshness{term: votes.Term, applied: n.fsm.Applied}
	t := n.newTransport(cached, votes)
	n.transport = t
	n.raft, err = raft.NewRaft(n.config.raftConfig(), log.FSM(&lockTable{n.fsm, n}), votes.Log(t.pacer.Log(cached)),
		votes, votes.Snapshots(n.stores.Snapshots), t)
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	t.raft, t.campaigner = n.raft, n.newCampaigner()
	t.open()
	return nil
}

func (n *Node) newTransport(entries raft.LogStore, votes *votestore.Store) *transport {
	return &transport{
		Transport: n.config.Transport, prevote: n.config.Transport.(raft.WithPreVote), self: n.id,
		timing: n.config.Timing,
		log:    n.log, entries: entries, votes: votes, pacer: quiesce.New(n.idleInterval()), now: n.config.Clock,
		detector: election.NewDetector(n.config.Timing.Heartbeat, n.leaderChanged.notify),
		check:    n.checkRPC, level: n.Level, applied: n.fsm.Applied, isSilent: n.health.isSilent, logger: n.logger,
		accepted: n.accepted, heard: n.freshness.heard,
		consumer: make(chan raft.RPC), running: n.running, closed: make(chan struct{}), ready: make(chan struct{}),
	}
}

func (n *Node) newCampaigner() *election.Campaigner {
	t, timing := n.transport, &n.config.Timing
	return election.NewCampaigner(election.Config{
		Self: n.id, Detector: t.detector, Raft: n.raft, Timeout: timing.Election, Voters: n.voters,
		LastEntry: n.lastEntry,
		Disk: func() (time.Duration, bool) {
			disk := n.disk.Figures()
			return disk.Sync, disk.IsStalled(timing.Heartbeat) || t.votes.IsSaving()
		},
		PreVote: func(to raft.ServerID, request *raft.RequestPreVoteRequest,
			response *raft.RequestPreVoteResponse) error {
			return t.prevote.RequestPreVote(to, raft.ServerAddress(to), request, response)
		},
		Deliver: func(message any) bool {
			ctx, cancel := context.WithTimeout(n.running, timing.Stall)
			defer cancel()
			return t.deliver(ctx, raft.RPC{Command: message}).Error == nil
		},
		Reload: func(change func(*raft.ReloadableConfig)) { _ = n.reloadRaft(change) }, // the timeouts stay valid
		Logger: n.logger,
	})
}

// lastEntry returns the end of raft's log, which a snapshot may contain.
func (n *Node) lastEntry() (index, term uint64) {
	stats := n.raft.Stats()
	number := func(key string) uint64 {
		x, _ := strconv.ParseUint(stats[key], 10, 64)
		return x
	}
	if index = number("last_snapshot_index"); index > number("last_log_index") {
		return index, number("last_snapshot_term")
	}
	return number("last_log_index"), number("last_log_term")
}

// reloadRaft changes the configuration of the running raft.
func (n *Node) reloadRaft(change func(*raft.ReloadableConfig)) error {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	config := n.raft.ReloadableConfig()
	change(&config)
	return n.raft.ReloadConfig(config)
}

// watchStops tells the detector of each member whose process has stopped.
func (n *Node) watchStops() {
	reporter, ok := n.config.Link.(StopReporter)
	for ok {
		select {
		case id := <-reporter.Stopped():
			n.transport.detector.Lost(raft.ServerID(id))
		case <-n.stop:
			return
		}
	}
}
