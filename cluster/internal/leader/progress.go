package leader

import (
	"sync"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rafttransport"
	"lockd/cluster/internal/replica"
	"lockd/fsm/membership"

	"github.com/hashicorp/raft"
)

// progress tracks what the responses of the other members show during one term: whether they are alive,
// and how much of the log they have. Any goroutine may call its methods.
type progress struct {
	env     *env.Env
	replica *replica.Replica

	mu      sync.Mutex
	members map[raft.ServerID]Progress
}

// Progress is the progress of one other member. It is zero until the member accepts a message.
type Progress struct {
	// Heard is when the latest message was sent that the member accepted.
	Heard time.Time
	// Matched is the last entry that the member has in common with the leader.
	Matched uint64
	// appended is when it last accepted a part of the log, which heartbeats do not contain.
	appended time.Time
	// wasFull says that this message had no room for more.
	wasFull bool
}

// accepted records that member has accepted a request that was sent at that time.
func (t *progress) accepted(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time) {
	isFull, now := t.replica.IsFull(request), t.env.Clock()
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

// of returns the progress of member.
func (t *progress) of(member raft.ServerID) Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.members[member]
}

// follows reports whether another member can acknowledge the next entry.
func (t *progress) follows(member raft.ServerID) bool {
	known, now, timing := t.of(member), t.env.Clock(), &t.env.Timing
	return t.hasCaughtUp(known) && now.Sub(known.Heard) <= timing.Heartbeat &&
		now.Sub(known.appended) <= timing.Overdue()+env.MostSyncs*t.replica.AppendTime(member)
}

// servers returns raft's latest configuration, as this leader sees the servers.
func (t *progress) servers() []membership.Server {
	now := t.env.Clock()
	var servers []membership.Server
	for _, server := range t.replica.Servers() {
		s := membership.Server{ID: string(server.ID), Voter: server.Suffrage == raft.Voter, Alive: true, CaughtUp: true}
		if server.ID != t.env.ID {
			known := t.of(server.ID)
			s.Alive = now.Sub(known.Heard) <= t.env.Timing.Lease
			s.CaughtUp = s.Alive && t.hasCaughtUp(known)
		}
		servers = append(servers, s)
	}
	return servers
}

// hasCaughtUp reports whether the rest of the log fits into one message to the member.
func (t *progress) hasCaughtUp(m Progress) bool {
	return m.Matched > 0 && t.replica.FitsOneMessage(m.Matched, m.wasFull)
}
