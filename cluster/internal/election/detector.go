package election

import (
	"context"
	"sync"
	"time"

	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// Detector knows which member this node waits for: a leader that it hears, or a candidate whose
// election is under way. While it trusts one, the node neither stands for election nor encourages
// another member to. Any goroutine may call its methods.
type Detector struct {
	timeout time.Duration
	// changed is called, without mu, when State may name another member. It must not block.
	changed func()
	// lost has a token when the wait has ended before its time.
	lost chan struct{}

	mu    sync.Mutex
	state State
}

// State is what a Detector knows.
type State struct {
	// Member leads in Term, or stands for election in it if IsCandidate is set.
	Member      raft.ServerID
	Term        uint64
	IsCandidate bool
	// Until is when the node stops, or has stopped, waiting for Member.
	Until time.Time
	// Heard is when the last message of any leader arrived, zero if none has.
	Heard time.Time

	doubt doubt
	// asked is when a request for a pre-vote last came, and askedFor the highest term of any.
	asked    time.Time
	askedFor uint64
}

// doubt says that the leader of a term does not work, and for how long that is believed.
type doubt struct {
	leader raft.ServerID
	term   uint64
	until  time.Time
}

// IsWaiting reports whether the node still counts on Member.
func (s State) IsWaiting() bool { return time.Now().Before(s.Until) }

// Trusts reports whether the node waits for Member and wants no other. A leader that it doubts still
// gets its requests and acknowledgements, until a majority has elected another.
func (s State) Trusts() bool {
	return s.IsWaiting() && (s.doubt.term != s.Term || !time.Now().Before(s.doubt.until))
}

// Opposes reports whether the node wants no campaign of candidate in term. A doubted leader often has the
// longest log, and would win the second election after each first one that has failed.
func (s State) Opposes(candidate raft.ServerID, term uint64) bool {
	return s.Trusts() || candidate == s.doubt.leader && term > s.doubt.term+1 && time.Now().Before(s.doubt.until)
}

// NewDetector returns a Detector that gives up a member after timeout without a sign of it.
func NewDetector(timeout time.Duration, changed func()) *Detector {
	return &Detector{timeout: timeout, changed: changed, lost: make(chan struct{}, 1)}
}

// State returns the present state.
func (d *Detector) State() State {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state
}

// Heard records a message from the leader of term. It reports whether that is the latest known leader.
func (d *Detector) Heard(leader raft.ServerID, term uint64) bool { return d.await(leader, term, false) }

// Electing records that the election of candidate in term is under way.
func (d *Detector) Electing(candidate raft.ServerID, term uint64) { d.await(candidate, term, true) }

func (d *Detector) await(member raft.ServerID, term uint64, isCandidate bool) bool {
	now := time.Now()
	d.mu.Lock()
	was := d.state
	hasOtherLeader := term == was.Term && !was.IsCandidate && (isCandidate || member != was.Member)
	if term < was.Term || hasOtherLeader {
		d.mu.Unlock()
		return false
	}
	d.state.Member, d.state.Term, d.state.IsCandidate, d.state.Until = member, term, isCandidate, now.Add(d.timeout)
	if !isCandidate {
		d.state.Heard = now
	}
	d.mu.Unlock()
	if term != was.Term || isCandidate != was.IsCandidate || !now.Before(was.Until) {
		d.changed()
	}
	return true
}

// Asked records that member wants a pre-vote for term.
func (d *Detector) Asked(member raft.ServerID, term uint64) {
	d.mu.Lock()
	d.state.asked, d.state.askedFor = time.Now(), max(d.state.askedFor, term)
	d.mu.Unlock()
	if term > d.State().Term { // it has given up the term that this node knows of
		d.Lost(member)
	}
}

// Lost ends the wait for member at once: its process has stopped, or it has given up its term.
func (d *Detector) Lost(member raft.ServerID) {
	d.mu.Lock()
	waited := d.state.Member == member && d.state.IsWaiting()
	if waited {
		d.state.Until = time.Now()
	}
	d.mu.Unlock()
	if waited {
		d.wake()
		d.changed()
	}
}

// Doubt records that the leader of term does not work, which is believed for that long. Zero ends the doubt.
func (d *Detector) Doubt(leader raft.ServerID, term uint64, long time.Duration) {
	d.mu.Lock()
	d.state.doubt = doubt{leader, term, time.Now().Add(long)}
	d.mu.Unlock()
	if long > 0 {
		d.wake()
	}
}

func (d *Detector) wake() {
	chans.TrySend(d.lost, struct{}{})
}

// WatchStops calls Lost for each id that stopped delivers, until ctx is done.
func (d *Detector) WatchStops(ctx context.Context, stopped <-chan string) {
	for {
		select {
		case id := <-stopped:
			d.Lost(raft.ServerID(id))
		case <-ctx.Done():
			return
		}
	}
}
