package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockd/cluster/internal/compare"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Status is the cluster as one node sees it.
type Status struct {
	Node    string
	Version string
	// Role is "leader", "follower", "candidate" or "shutdown".
	Role string
	Term uint64
	// LeaderID and LeaderClientURL are empty while no leader is known.
	LeaderID        string
	LeaderClientURL string
	AppliedIndex    uint64
	CommitIndex     uint64
	// Hash is the hash of the table at HashIndex; two nodes have the same hash
	// at the same index.
	HashIndex uint64
	Hash      uint64
	// CatchingUp says that this node has not caught up since it started, so that its table may be old.
	CatchingUp bool
	// Counters are those of this node's table.
	Counters gate.Counters
	// Members are all members, sorted by ID.
	Members []MemberStatus
	// Obstacles and Trying are what Config.Obstacles has returned on the members that answered.
	Obstacles []Obstacle
	Trying    bool
}

// An Obstacle makes a new connection fail. The fields are those of api.Obstacle.
type Obstacle struct {
	Member string `json:"member"`
	Kind   string `json:"kind"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
}

// MemberStatus is one member as the node that was asked for the status sees it.
type MemberStatus struct {
	ID        string
	ClientURL string
	// Hosts are those of its Config. They are empty if it did not answer.
	Hosts []string
	// Suffrage is "voter" or "nonvoter".
	Suffrage string
	// State is what the registry of members says. It is empty if the member is not recorded.
	State membership.State
	// Replaceable says that the member was named for replacement.
	Replaceable bool
	// Table is how the member's lock table compares with that of the node that was asked. It is
	// empty for that node, and for a member that was not compared yet.
	Table TableState
	// Healthy says that the member answered in time.
	Healthy bool
	// AppliedLag is the number of committed log entries that the member has not
	// applied; zero if it did not answer.
	AppliedLag uint64
	Version    string
	// Level is the one that the member has applied, and MaxLevel the highest that its build knows.
	Level, MaxLevel uint32
	// Role and Term are the member's own; empty and zero if it did not answer.
	Role string
	Term uint64
	// LastContact is how long ago the member heard from a leader. HasContact is false on
	// the leader, and if the member never heard from one or did not answer.
	LastContact time.Duration
	HasContact  bool
	// Disk is the file system of the member's data directory; nil if that is unknown.
	Disk *Disk
	// Sync is how long an fsync takes on the member, zero if that is unknown. Stalled is how long an
	// overdue write has been waiting there, zero if there is none.
	Sync, Stalled time.Duration
	// RoundTrip is that between the node that was asked and the member, zero if it is unknown.
	RoundTrip time.Duration
	// NotReady says why a member that has answered cannot acknowledge the next log entry. It is empty
	// if the member can, or runs a build that does not tell.
	NotReady string

	// The rest is zero if the member did not answer, or runs a build that does not tell.

	// TimingMultiplier is the factor by which the member's timing differs from DefaultTiming.
	TimingMultiplier float64
	// KeyIDs has the public ids of its cluster keys, separated by commas. The first one signs.
	KeyIDs string
	// ClockOffset is how far its wall clock is ahead of that of the node that was asked, at least.
	// HasClock says that the offset is known.
	ClockOffset time.Duration
	HasClock    bool
	// ValidFrom and ValidUntil are those of the certificate of its client port, if that has one.
	ValidFrom, ValidUntil time.Time
}

// TableState is how a member's lock table compares with that of another one.
type TableState string

const (
	// TableAgrees: the tables were equal when they were compared last.
	TableAgrees TableState = compare.Agrees
	// TableDiffers: they were not.
	TableDiffers TableState = compare.Differs
)

// Disk is the size and the free space of a file system, in bytes.
type Disk struct {
	Total uint64 `json:"total"`
	Free  uint64 `json:"free"`
}

// Status describes the cluster. It asks all members and waits for their answers a few
// hundred milliseconds at most. It works without a leader.
func (n *Node) Status(ctx context.Context) Status {
	var s Status
	s.LeaderID, s.LeaderClientURL, _, _ = n.Leader()
	servers := n.replica.Servers()
	reports := n.collectReports(ctx, servers)
	own := reports[n.env.ID]
	s.Node, s.Version, s.Role, s.Term = string(n.env.ID), own.Version, own.Role, own.Term
	if leader := n.router.Leader(); s.LeaderID == "" && own.Stalled > 0 && leader.Peer != "" {
		// This node cannot apply the leader's first command, but serves through that leader.
		s.LeaderID, s.LeaderClientURL = string(leader.Peer), reports[leader.Peer].ClientURL
	}
	s.CatchingUp = n.router.CurrentAt().IsZero()
	s.Hash, s.HashIndex = n.replica.Hash()
	s.Counters = n.replica.Counters()
	s.AppliedIndex, s.CommitIndex = n.replica.Applied(), n.replica.CommitIndex()
	commit := s.CommitIndex
	for _, r := range reports {
		commit = max(commit, r.Commit)
	}
	for _, server := range servers {
		m := MemberStatus{ID: string(server.ID), Suffrage: "nonvoter"}
		m.Table = TableState(n.tables.StateOf(server.ID))
		if server.Suffrage == raft.Voter {
			m.Suffrage = "voter"
		}
		if r, answered := reports[server.ID]; answered {
			m.Healthy, m.ClientURL, m.Hosts, m.Version = true, r.ClientURL, r.Hosts, r.Version
			m.AppliedLag = commit - min(commit, r.Applied)
			m.Role, m.Term, m.Disk, m.Level, m.MaxLevel = r.Role, r.Term, (*Disk)(r.Disk), r.Level, r.MaxLevel
			m.Sync, m.Stalled, m.NotReady, m.RoundTrip = r.Sync, r.Stalled, r.NotReady, n.peers.RoundTrip(server.ID)
			m.TimingMultiplier, m.KeyIDs = r.TimingMultiplier, r.KeyIDs
			m.ClockOffset, m.HasClock = r.ClockOffset, !r.Time.IsZero()
			m.ValidFrom, m.ValidUntil = r.ValidFrom, r.ValidUntil
			s.Obstacles, s.Trying = append(s.Obstacles, r.Obstacles...), s.Trying || r.Trying
			if r.ContactMS != nil {
				m.LastContact, m.HasContact = time.Duration(*r.ContactMS)*time.Millisecond, true
			}
		} else if s.LeaderID == m.ID {
			m.ClientURL = s.LeaderClientURL
		}
		s.Members = append(s.Members, m)
	}
	s.addStates(n.ListMembers())
	return s
}

// addStates adds what the registry says about the members, and those that have just joined.
func (s *Status) addStates(registry []membership.Listed) {
	for _, listed := range registry {
		at := slices.IndexFunc(s.Members, func(m MemberStatus) bool { return m.ID == listed.ID })
		switch {
		case at >= 0:
			s.Members[at].State, s.Members[at].Replaceable = listed.State, listed.Replaceable
		case listed.State == membership.Joining:
			s.Members = append(s.Members, MemberStatus{ID: listed.ID, Suffrage: "nonvoter", State: listed.State})
		}
	}
	slices.SortFunc(s.Members, func(a, b MemberStatus) int { return cmp.Compare(a.ID, b.ID) })
}
