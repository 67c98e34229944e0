package replica

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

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

	"github.com/hashicorp/raft"
)

// Replica is this node's copy of the log and of the table. Any goroutine may call its methods.
type Replica struct {
	env *env.Env
	// detector knows which leader this node hears.
	detector                    *election.Detector
	leaderChanged, usersChanged env.Notifier
	disk                        env.DiskMonitor
	// reading leaves half of the processors for commands.
	reading *limiter.Limiter

	// Start sets these.
	config    Config
	fsm       *fsm.FSM
	raft      *raft.Raft
	stores    *raftstore.Stores
	log       *parallelwrite.Log
	votes     *votestore.Store
	transport *rafttransport.Transport
	pacer     *quiesce.Pacer

	freshness freshness
	snapshots snapshotTriggers
	level     atomic.Uint32
	// replayed is the last entry that was in the log when the node started.
	replayed   uint64
	latestTerm atomic.Pointer[Term]
	// loggedUsers is nil once the table has caught up with it.
	loggedUsers atomic.Pointer[loggedUsers]
	// logLock is full while LockLog is held.
	logLock chan struct{}
	// reloading is held while raft's configuration is changed.
	reloading sync.Mutex
}

// Servers returns the members, as the latest configuration in this node's log lists them. It may not be
// committed yet.
func (r *Replica) Servers() []raft.Server { return r.raft.GetConfiguration().Configuration().Servers }

// IsMember reports whether Servers contains id.
func (r *Replica) IsMember(id raft.ServerID) bool {
	return slices.ContainsFunc(r.Servers(), func(s raft.Server) bool { return s.ID == id })
}

// Voters returns those of Servers that vote.
func (r *Replica) Voters() []raft.ServerID { return rafttransport.Voters(r.raft) }

// Role returns "leader", "follower", "candidate" or "shutdown".
func (r *Replica) Role() string { return strings.ToLower(r.raft.State().String()) }

// RaftTerm returns the term of raft's main loop, which may wait for the disk.
func (r *Replica) RaftTerm() uint64 { return r.raft.CurrentTerm() }

// CommitIndex returns the last entry that this node knows to be committed.
func (r *Replica) CommitIndex() uint64 { return r.raft.CommitIndex() }

// Parts are the insides of a Replica.
type Parts struct {
	FSM       *fsm.FSM
	Raft      *raft.Raft
	Stores    *raftstore.Stores
	Log       *parallelwrite.Log
	Transport *rafttransport.Transport
}

// PartsForTest lets a test damage the table, force a snapshot or forge a message. Only tests may call it.
func (r *Replica) PartsForTest() Parts { return Parts{r.fsm, r.raft, r.stores, r.log, r.transport} }

// reload changes the configuration of the running raft.
func (r *Replica) reload(change func(*raft.ReloadableConfig)) error {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	config := r.raft.ReloadableConfig()
	change(&config)
	return r.raft.ReloadConfig(config)
}

// applied is called with what each entry did, on the goroutine that applies the log.
func (r *Replica) applied(a *fsm.Applied) {
	r.snapshots.bytes.Add(a.Bytes)
	r.env.ClusterClock.SetSteps(a.ClockSteps)
	r.noteLevel(a.Level)
	r.noteUsers(a.Index, a.Term, a.UsersChanged)
	r.config.Applied(a, a.Index <= r.replayed)
	for i := range a.Outcomes {
		for j := range a.Outcomes[i].Events {
			if e := &a.Outcomes[i].Events[j]; e.Kind == gate.EventLeader {
				r.beginTerm(Term{Number: e.Term, Leader: e.Leader, ClientURL: e.ClientURL})
			}
		}
	}
}

// restored is called when a snapshot has replaced the table.
func (r *Replica) restored(index uint64) {
	r.snapshots.bytes.Store(0)
	c := r.fsm.Counters()
	r.env.ClusterClock.SetSteps(c.ClockSteps)
	r.noteLevel(c.Level())
	r.noteUsers(index, c.Term, true)
	r.config.Restored(index, c.Term)
	if c.Term > 0 {
		r.beginTerm(Term{Number: c.Term, Leader: c.Leader, ClientURL: c.ClientURL})
	}
}
