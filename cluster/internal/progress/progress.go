package progress

import (
	"sync"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rafttransport"
	"lockd/cluster/internal/replica"
	"lockd/fsm/membership"

	"github.com/hashicorp/raft"
)

// Tracker lasts for one term. Any goroutine may call its methods.
type Tracker struct {
	env     *env.Env
	replica *replica.Replica

	mu      sync.Mutex
	members map[raft.ServerID]Member
}

// Member is the progress of one other member. It is zero until the member accepts a message.
type Member struct {
	// Heard is when the latest message was sent that the member accepted.
	Heard time.Time
	// Matched is the last entry that the member has in common with the leader.
	Matched uint64
	// appended is when it last accepted a part of the log, which heartbeats do not contain.
	appended time.Time
	// wasFull says that this message had no room for more.
	wasFull bool
}

// New returns a Tracker that knows nothing yet.
func New(e *env.Env, r *replica.Replica) *Tracker {
	return &Tracker{env: e, replica: r, members: make(map[raft.ServerID]Member)}
}

// Accepted records that member has accepted a request that was sent at that time.
func (t *Tracker) Accepted(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time) {
	isFull, now := t.replica.Transport.IsFull(request), t.env.Clock()
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.members[member]
	if sent.After(m.Heard) {
		m.Heard = sent
	}
	if !rafttransport.IsHeartbeat(request) {
		m.appended, m.Matched, m.wasFull = now, request.PrevLogEntry+uint64(len(request.Entries)), isFull
	}
	t.members[member] = m
}

// Of returns the progress of member.
func (t *Tracker) Of(member raft.ServerID) Member {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.members[member]
}

// Follows reports whether another member can acknowledge the next entry.
func (t *Tracker) Follows(member raft.ServerID) bool {
	known, now, timing := t.Of(member), t.env.Clock(), &t.env.Timing
	return t.hasCaughtUp(known) && now.Sub(known.Heard) <= timing.Heartbeat &&
		now.Sub(known.appended) <= timing.Overdue()+env.MostSyncs*t.replica.Transport.AppendTime(member)
}

// Servers returns raft's latest configuration, as this leader sees the servers.
func (t *Tracker) Servers() []membership.Server {
	now := t.env.Clock()
	var servers []membership.Server
	for _, server := range t.replica.Servers() {
		s := membership.Server{ID: string(server.ID), Voter: server.Suffrage == raft.Voter, Alive: true, CaughtUp: true}
		if server.ID != t.env.ID {
			known := t.Of(server.ID)
			s.Alive = now.Sub(known.Heard) <= t.env.Timing.Lease
			s.CaughtUp = s.Alive && t.hasCaughtUp(known)
		}
		servers = append(servers, s)
	}
	return servers
}

// hasCaughtUp reports whether the rest of the log fits into one message to the member.
func (t *Tracker) hasCaughtUp(m Member) bool {
	room := t.replica.Transport.MostEntries()
	if m.wasFull {
		room = rafttransport.MaxAppendEntries
	}
	return m.Matched > 0 && m.Matched+room >= t.replica.Raft.CommitIndex()
}
