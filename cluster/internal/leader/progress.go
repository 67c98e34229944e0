package leader

import (
	"slices"
	"sync"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rafttransport"
	"lockd/cluster/internal/replica"
	"lockd/fsm/membership"

	"github.com/hashicorp/raft"
)

// progress tracks what the responses of the other members show during one term: whether they work,
// and how much of the log they have. Any goroutine may call its methods.
type progress struct {
	env     *env.Env
	replica *replica.Replica
	began   time.Time

	mu      sync.Mutex
	members map[raft.ServerID]Progress
}

// Progress is the progress of one other member. It is zero until the member accepts a message.
type Progress struct {
	// Heard is when the latest message was sent that the member accepted.
	Heard time.Time
	// Matched is the last entry that the member has in common with the leader.
	Matched uint64
	// current is when it last accepted a message that left out no committed entry. Heartbeats do not count.
	current time.Time
	// hasEntryOfTerm is set once its log contains an entry of this leader's term.
	hasEntryOfTerm bool
}

// accepted records that member has accepted a request that was sent at that time.
func (t *progress) accepted(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time) {
	now := t.env.Clock()
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.members[member]
	if sent.After(m.Heard) {
		m.Heard = sent
	}
	if !rafttransport.IsHeartbeat(request) {
		if m.Matched = request.PrevLogEntry + uint64(len(request.Entries)); m.Matched >= request.LeaderCommitIndex {
			m.current = now
		}
		m.hasEntryOfTerm = m.hasEntryOfTerm || lastTermOf(request) == request.Term
	}
	t.members[member] = m
}

// lastTermOf returns the term of the last entry that a member has once it has accepted request.
func lastTermOf(request *raft.AppendEntriesRequest) uint64 {
	if n := len(request.Entries); n > 0 {
		return request.Entries[n-1].Term
	}
	return request.PrevLogTerm
}

// of returns the progress of member.
func (t *progress) of(member raft.ServerID) Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.members[member]
}

// works reports whether another member can acknowledge the next entry: it answers, and a moment ago it had
// all that was committed. Heartbeats need no disk, so an answer alone proves nothing. Changes of members,
// transfers, the leader's readiness and the metrics all go by this.
func (t *progress) works(member raft.ServerID) bool {
	return t.isInTime(member, t.of(member).current)
}

// isInTime reports whether a member answers, and an acknowledgement that is due since then is not overdue.
func (t *progress) isInTime(member raft.ServerID, since time.Time) bool {
	patience := t.env.Timing.Overdue() + env.MostSyncs*t.replica.AppendTime(member)
	return t.answers(member) && t.env.Clock().Sub(since) <= patience
}

func (t *progress) answers(member raft.ServerID) bool {
	return t.env.Clock().Sub(t.of(member).Heard) <= t.env.Timing.Heartbeat
}

// isSettled reports whether each member has written the entry at index, or is known not to work. A disk may
// have stopped long ago in an idle cluster, and only an entry shows that.
func (t *progress) isSettled(index uint64) bool {
	return !slices.ContainsFunc(t.replica.Servers(), func(s raft.Server) bool {
		return s.ID != t.env.ID && t.of(s.ID).Matched < index && (t.works(s.ID) || t.isInTime(s.ID, t.began))
	})
}

// servers returns raft's latest configuration, as this leader sees the servers.
func (t *progress) servers() []membership.Server {
	var servers []membership.Server
	for _, s := range t.replica.Servers() {
		works := s.ID == t.env.ID || t.works(s.ID)
		servers = append(servers,
			membership.Server{ID: string(s.ID), Voter: s.Suffrage == raft.Voter, Alive: works, CaughtUp: works})
	}
	return servers
}
