package rafttransport

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/parallelwrite"
	"lockd/cluster/internal/quiesce"
	"lockd/cluster/internal/votestore"

	"github.com/hashicorp/raft"
)

const (
	// MaxAppendEntries bounds the entries that raft puts into one message to a follower. The
	// transport adds more, up to maxSentEntries and maxSentBytes.
	MaxAppendEntries = 64
	maxSentEntries   = 8192
	maxSentBytes     = 4 << 20
	// maxTermLead bounds how far a term of another node may be ahead of this node's.
	maxTermLead = 1 << 32
)

// Config configures a Transport. Its functions must not block.
type Config struct {
	// Network carries the messages. It must implement raft.WithPreVote.
	Network raft.Transport
	Log     *parallelwrite.Log
	// Entries is Log behind its cache.
	Entries  raft.LogStore
	Votes    *votestore.Store
	Pacer    *quiesce.Pacer
	Detector *election.Detector
	Disk     *env.DiskMonitor
	// Applied returns the last entry in the table.
	Applied func() uint64
	// CheckEntry returns an error if this build could not apply an entry.
	CheckEntry func(data []byte) error
	// CheckSpace returns an error if the disk has no room for a snapshot of that size.
	CheckSpace func(bytes uint64) error
	// Accepted is told of each AppendEntries that a member accepted while this node was in its term.
	Accepted func(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time)
	// Heard is told of each AppendEntries that arrives.
	Heard func(term, commit uint64, now time.Time)
}

// Transport implements raft.Transport. It offers no pipelining, in which a follower may get stuck.
type Transport struct {
	raft.Transport
	env    *env.Env
	config Config
	// Installing is the last snapshot that another node has sent, nil if there was none.
	Installing atomic.Pointer[raft.InstallSnapshotRequest]

	// raft and campaigner are set before ready is closed.
	raft       *raft.Raft
	campaigner *election.Campaigner
	ready      chan struct{}

	// took contains, by follower, the time.Duration that the last entries took.
	took sync.Map
	// seen is the latest term of a message that raft may not have handled yet.
	seen      atomic.Uint64
	following atomic.Pointer[Following]

	consumer  chan raft.RPC
	closed    chan struct{}
	receiving sync.WaitGroup
}

// Following is a part of the log that this node has accepted from the leader of Term.
type Following struct {
	Term uint64
	// At is when it came, and Written when this node first had its last entry.
	At, Written time.Time
	// End is that entry. Lacks counts the committed ones after it, if they need more than one message.
	End, Lacks uint64
}

// New returns a Transport for raft.NewRaft. It passes on no message before Open.
func New(e *env.Env, config Config) *Transport {
	return &Transport{
		Transport: config.Network, env: e, config: config,
		consumer: make(chan raft.RPC), closed: make(chan struct{}), ready: make(chan struct{}),
	}
}

// Open begins to pass the messages of the other nodes to r. reload changes the configuration of r.
func (t *Transport) Open(r *raft.Raft, reload func(change func(*raft.ReloadableConfig))) {
	timing := &t.env.Timing
	t.raft = r
	t.campaigner = election.NewCampaigner(election.Config{
		Self: t.env.ID, Detector: t.config.Detector, Raft: r, Timeout: timing.Election, Logger: t.env.Logger,
		Voters: func() []raft.ServerID { return Voters(r) }, LastEntry: t.lastEntry, Reload: reload,
		Disk: func() (time.Duration, bool) {
			disk := t.config.Disk.Figures()
			return disk.Sync, disk.IsStalled(timing.Heartbeat) || t.config.Votes.IsSaving()
		},
		PreVote: func(to raft.ServerID, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
			return t.Transport.(raft.WithPreVote).RequestPreVote(to, raft.ServerAddress(to), args, resp)
		},
		Deliver: func(message any) bool {
			ctx, cancel := context.WithTimeout(t.env.Running, timing.Stall)
			defer cancel()
			return t.Deliver(ctx, raft.RPC{Command: message}).Error == nil
		},
	})
	close(t.ready)
	t.receiving.Go(t.listen)
}

// Campaign has raft stand for election whenever the leader is lost, until the node stops.
func (t *Transport) Campaign() { t.campaigner.Run(t.env.Running) }

// HandingOver is election.Campaigner.HandingOver.
func (t *Transport) HandingOver() { t.campaigner.HandingOver() }

// Stop stops the goroutines that receive. Config.Network stays open. A method named Close would be
// called by raft.
func (t *Transport) Stop() {
	close(t.closed)
	t.receiving.Wait()
}

// Following returns the last part of the log that this node has accepted, nil before the first.
func (t *Transport) Following() *Following { return t.following.Load() }

// Voters returns the voters of the latest configuration in the log of r.
func Voters(r *raft.Raft) []raft.ServerID {
	var ids []raft.ServerID
	for _, server := range r.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			ids = append(ids, server.ID)
		}
	}
	return ids
}

func (t *Transport) term() uint64 { return t.config.Votes.Term() }

// lastEntry returns the last entry of raft's log, which a snapshot may contain.
func (t *Transport) lastEntry() (index, term uint64) {
	stats := t.raft.Stats()
	number := func(key string) uint64 {
		x, _ := strconv.ParseUint(stats[key], 10, 64)
		return x
	}
	if index = number("last_snapshot_index"); index > number("last_log_index") {
		return index, number("last_snapshot_term")
	}
	return number("last_log_index"), number("last_log_term")
}
