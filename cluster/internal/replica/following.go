package replica

import (
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/rafttransport"

	"github.com/hashicorp/raft"
)

// Term is what the table knows of a term of leadership.
type Term struct {
	Number            uint64
	Leader, ClientURL string
	// Applied is when this node applied the term's first command.
	Applied time.Time
	// Previous is the term before, without its own Previous; nil if it is not known.
	Previous *Term
}

// LatestTerm returns the latest term that has begun in the table, nil if none has.
func (r *Replica) LatestTerm() *Term { return r.latestTerm.Load() }

// CurrentTerm returns LatestTerm while its leader is in contact, and otherwise nil.
func (r *Replica) CurrentTerm() *Term {
	t := r.LatestTerm()
	if t == nil {
		return nil
	}
	s := r.detector.State()
	inContact := s.IsWaiting() && !s.IsCandidate
	if s.Member == r.env.ID {
		inContact = r.raft.State() == raft.Leader
	}
	if !inContact || s.Term != t.Number || r.votes.Term() != t.Number {
		return nil
	}
	return t
}

// Contact returns which leader or candidate this node waits for. Unlike raft, it does not wait for the disk.
func (r *Replica) Contact() election.State { return r.detector.State() }

// IsFollowing reports whether contact names another member that leads, and this node has begun no
// later term.
func (r *Replica) IsFollowing(contact election.State) bool {
	return !contact.IsCandidate && contact.Member != r.env.ID && contact.Term >= r.votes.Term() && contact.IsWaiting()
}

// Doubt is election.Detector.Doubt for the leader that contact names.
func (r *Replica) Doubt(contact election.State, long time.Duration) {
	r.detector.Doubt(contact.Member, contact.Term, long)
}

// LastAccepted returns the last part of the log that this node has accepted, nil before the first.
func (r *Replica) LastAccepted() *rafttransport.Following { return r.transport.Following() }

// LeaderChanged returns a channel that is closed when there may be another leader. Call it before looking
// who leads, so that no change is missed.
func (r *Replica) LeaderChanged() <-chan struct{} { return r.leaderChanged.Changed() }

// AnnounceLeader closes the channels of LeaderChanged, because this node has begun or ceased to serve.
func (r *Replica) AnnounceLeader() { r.leaderChanged.Notify() }

// WatchStops gives up a leader as soon as stopped delivers its id, until the node stops.
func (r *Replica) WatchStops(stopped <-chan string) { r.detector.WatchStops(r.env.Running, stopped) }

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
	r.leaderChanged.Notify()
}
