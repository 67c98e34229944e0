package replica

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rafttransport"
	"lockd/cluster/internal/votestore"
	"lockd/cluster/parallelwrite"
	"lockd/cluster/quiesce"
	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Replica is this node's copy of the log and of the table. Any goroutine may call its methods.
type Replica struct {
	FSM *fsm.FSM
	// Detector knows which leader this node hears.
	Detector *election.Detector
	// LeaderChanged is notified when there may be another leader.
	LeaderChanged env.Notifier
	// UsersChanged is notified when Users may return something else.
	UsersChanged env.Notifier
	Disk         env.DiskMonitor

	// Start sets these.
	Raft      *raft.Raft
	Stores    *raftstore.Stores
	Log       *parallelwrite.Log
	Votes     *votestore.Store
	Transport *rafttransport.Transport

	env       *env.Env
	config    Config
	pacer     *quiesce.Pacer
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

// Term is what the table knows of a term of leadership.
type Term struct {
	Number            uint64
	Leader, ClientURL string
	// Applied is when this node applied the term's first command.
	Applied time.Time
	// Previous is the term before, without its own Previous; nil if it is not known.
	Previous *Term
}

// Servers returns the members, as the latest configuration in this node's log lists them. It may not be
// committed yet.
func (r *Replica) Servers() []raft.Server { return r.Raft.GetConfiguration().Configuration().Servers }

// IsMember reports whether Servers contains id.
func (r *Replica) IsMember(id raft.ServerID) bool {
	return slices.ContainsFunc(r.Servers(), func(s raft.Server) bool { return s.ID == id })
}

// Voters returns those of Servers that vote.
func (r *Replica) Voters() []raft.ServerID { return rafttransport.Voters(r.Raft) }

// LatestTerm returns the latest term that has begun in the table, nil if none has.
func (r *Replica) LatestTerm() *Term { return r.latestTerm.Load() }

// CurrentTerm returns LatestTerm while its leader is in contact, and otherwise nil.
func (r *Replica) CurrentTerm() *Term {
	t := r.LatestTerm()
	if t == nil {
		return nil
	}
	s := r.Detector.State()
	inContact := s.IsWaiting() && !s.IsCandidate
	if s.Member == r.env.ID {
		inContact = r.Raft.State() == raft.Leader
	}
	if !inContact || s.Term != t.Number || r.Votes.Term() != t.Number {
		return nil
	}
	return t
}

// SendHeartbeats has a leader send its heartbeats now.
func (r *Replica) SendHeartbeats() {
	r.pacer.Wake()
	r.Raft.VerifyLeader() // its result would count responses to earlier messages
}

// Reload changes the configuration of the running raft.
func (r *Replica) Reload(change func(*raft.ReloadableConfig)) error {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	config := r.Raft.ReloadableConfig()
	change(&config)
	return r.Raft.ReloadConfig(config)
}

// applied is called with what each entry did, on the goroutine that applies the log.
func (r *Replica) applied(a *fsm.Applied) {
	r.snapshots.bytes.Add(a.Bytes)
	if a.AccessChange != nil {
		r.snapshots.usersIndex.Store(a.Index)
	}
	r.noteLevel(a.Level)
	r.noteUsers(a.Index, a.Term, a.AccessChange != nil)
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
	c := r.FSM.Counters()
	r.noteLevel(c.Level())
	r.noteUsers(index, c.Term, true)
	r.config.Restored(index, c.Term)
	if c.Term > 0 {
		r.beginTerm(Term{Number: c.Term, Leader: c.Leader, ClientURL: c.ClientURL})
	}
}

func (r *Replica) beginTerm(t Term) {
	t.Applied = time.Now()
	if latest := r.LatestTerm(); latest != nil {
		previous := *latest
		if previous.Number == t.Number { // the leader proposed it twice
			t.Previous = previous.Previous
		} else {
			previous.Previous = nil
			t.Previous = &previous
		}
	}
	r.latestTerm.Store(&t)
	r.LeaderChanged.Notify()
}
