package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/cluster/datadir"
	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/memberid"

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
	// Counters are those of this node's table.
	Counters gate.Counters
	// Members are all members, sorted by ID.
	Members []MemberStatus
}

// MemberStatus is one member as the node that was asked for the status sees it.
type MemberStatus struct {
	ID        string
	ClientURL string
	// Suffrage is "voter" or "nonvoter".
	Suffrage string
	// State is what the registry of members says. It is empty if the member is not recorded.
	State membership.State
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
}

// Disk is the size and the free space of a file system, in bytes.
type Disk struct {
	Total uint64 `json:"total"`
	Free  uint64 `json:"free"`
}

// selfReport is a member's answer to kindStatus, in JSON.
type selfReport struct {
	ClientURL string `json:"client_url"`
	Version   string `json:"version"`
	Level     uint32 `json:"level"`
	MaxLevel  uint32 `json:"max_level"`
	Applied   uint64 `json:"applied"`
	Commit    uint64 `json:"commit"`
	Role      string `json:"role"`
	Term      uint64 `json:"term"`
	// ContactMS is how long ago the member heard from a leader; nil if it never did.
	ContactMS *int64 `json:"contact_ms,omitempty"`
	Disk      *Disk  `json:"disk,omitempty"`

	Sync     time.Duration `json:"sync_ns,omitempty"`
	Stalled  time.Duration `json:"stalled_ns,omitempty"`
	NotReady string        `json:"not_ready,omitempty"`
}

// Status describes the cluster. It asks all members and waits for their answers a few
// hundred milliseconds at most. It works without a leader.
func (n *Node) Status(ctx context.Context) Status {
	s := Status{Node: n.config.ID, Version: n.config.Version, Role: n.role(), Term: n.raft.CurrentTerm()}
	s.LeaderID, s.LeaderClientURL, _, _ = n.Leader()
	servers := n.servers()
	reports := n.collectReports(ctx, servers)
	if leader := n.currentLeader(); s.LeaderID == "" && reports[n.id].Stalled > 0 && leader.peer != "" {
		// This node cannot apply the leader's first command, but serves through that leader.
		s.LeaderID, s.LeaderClientURL = string(leader.peer), reports[leader.peer].ClientURL
	}
	s.Hash, s.HashIndex = n.fsm.Hash()
	s.Counters = n.fsm.Counters()
	s.AppliedIndex, s.CommitIndex = n.fsm.Applied(), n.raft.CommitIndex()
	commit := s.CommitIndex
	for _, r := range reports {
		commit = max(commit, r.Commit)
	}
	for _, server := range servers {
		m := MemberStatus{ID: string(server.ID), Suffrage: "nonvoter", Table: n.tables.stateOf(server.ID)}
		if server.Suffrage == raft.Voter {
			m.Suffrage = "voter"
		}
		if r, answered := reports[server.ID]; answered {
			m.Healthy, m.ClientURL, m.Version = true, r.ClientURL, r.Version
			m.AppliedLag = commit - min(commit, r.Applied)
			m.Role, m.Term, m.Disk, m.Level, m.MaxLevel = r.Role, r.Term, r.Disk, r.Level, r.MaxLevel
			m.Sync, m.Stalled, m.NotReady, m.RoundTrip = r.Sync, r.Stalled, r.NotReady, n.health.roundTrip(server.ID)
			if r.ContactMS != nil {
				m.LastContact, m.HasContact = time.Duration(*r.ContactMS)*time.Millisecond, true
			}
		} else if s.LeaderID == m.ID {
			m.ClientURL = s.LeaderClientURL
		}
		s.Members = append(s.Members, m)
	}
	n.addStates(&s)
	return s
}

// addStates adds what the registry says about the members, and those that have just joined.
func (n *Node) addStates(s *Status) {
	for _, listed := range n.ListMembers() {
		at := slices.IndexFunc(s.Members, func(m MemberStatus) bool { return m.ID == listed.ID })
		switch {
		case at >= 0:
			s.Members[at].State = listed.State
		case listed.State == membership.Joining:
			s.Members = append(s.Members, MemberStatus{ID: listed.ID, Suffrage: "nonvoter", State: listed.State})
		}
	}
	slices.SortFunc(s.Members, func(a, b MemberStatus) int { return cmp.Compare(a.ID, b.ID) })
}

func (n *Node) role() string {
	switch n.raft.State() {
	case raft.Leader:
		return "leader"
	case raft.Candidate:
		return "candidate"
	case raft.Shutdown:
		return "shutdown"
	default:
		return "follower"
	}
}

func (n *Node) report() selfReport {
	r := selfReport{
		ClientURL: n.config.ClientURL, Version: n.config.Version, Level: n.Level(), MaxLevel: gate.MaxLevel,
		Applied: n.fsm.Applied(), Commit: n.raft.CommitIndex(),
		Role: n.role(), Term: n.raft.CurrentTerm(),
	}
	if heard := n.transport.detector.State().Heard; r.Role != "leader" && !heard.IsZero() {
		// The detector reads the real clock, not config.Clock.
		r.ContactMS = new(max(0, time.Since(heard).Milliseconds()))
	}
	r.Disk, r.NotReady = n.diskSpace(), n.notReady()
	r.Sync, r.Stalled = n.diskTimes()
	return r
}

// diskSpace returns the space of the data directory's file system, nil if that is unknown.
func (n *Node) diskSpace() *Disk {
	if n.config.Stores != nil {
		return nil
	}
	total, free, ok := datadir.DiskSpace(n.config.DataDir)
	if !ok {
		return nil
	}
	return &Disk{Total: total, Free: free}
}

// collectReports asks all members and returns the reports that arrive in time.
func (n *Node) collectReports(ctx context.Context, servers []raft.Server) map[raft.ServerID]selfReport {
	reports := map[raft.ServerID]selfReport{n.id: n.report()}
	for id, answer := range n.askAll(ctx, servers, kindStatus, nil) {
		var r selfReport
		if json.Unmarshal(answer, &r) == nil {
			reports[id] = r
		}
	}
	return reports
}

// askAll sends a request that needs no work to all other members, and returns the answers that arrive
// within statusWait and statusRoundTrips. It measures the round trips, also those of later answers.
func (n *Node) askAll(ctx context.Context, servers []raft.Server, kind byte, payload []byte) map[raft.ServerID][]byte {
	type response struct {
		from    raft.ServerID
		payload []byte
		err     error
	}
	responses, asked, farthest := make(chan response, len(servers)), 0, time.Duration(0)
	for _, server := range servers {
		if server.ID != n.id && n.spawn(func() {
			ctx, cancel := context.WithTimeout(n.running, n.config.Timing.Heartbeat)
			defer cancel()
			began := time.Now()
			answer, err := n.call(ctx, server.ID, kind, payload)
			if err == nil {
				n.health.noteRoundTrip(server.ID, time.Since(began))
			}
			responses <- response{server.ID, answer, err}
		}) {
			asked, farthest = asked+1, max(farthest, n.health.roundTrip(server.ID))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, statusWait+statusRoundTrips*farthest)
	defer cancel()
	answers := make(map[raft.ServerID][]byte)
	for range asked {
		select {
		case r := <-responses:
			if r.err == nil {
				answers[r.from] = r.payload
			}
		case <-ctx.Done():
			return answers
		}
	}
	return answers
}

func (n *Node) serveStatus(context.Context, []byte) []byte {
	text, err := json.Marshal(n.report())
	if err != nil {
		panic(errors.Join(errors.New("cluster: status has no JSON form"), err))
	}
	return text
}

// An Observer is told of a node's work, for metrics. Its methods must not block, and may be called
// from any goroutine.
type Observer interface {
	// Applied gets each log entry, in order. replayed says that the entry was in the log when the node started.
	Applied(entry *fsm.Applied, replayed bool)
	// Committed says how long the leader took to commit and apply a batch of clients' commands.
	Committed(commands int, took time.Duration)
	// Appended says how long a write to the log took, fsync included.
	Appended(took time.Duration)
}

type noObserver struct{}

func (noObserver) Applied(*fsm.Applied, bool)   {}
func (noObserver) Committed(int, time.Duration) {}
func (noObserver) Appended(time.Duration)       {}

// Health is what a node knows about itself and the cluster without asking another.
type Health struct {
	Term   uint64
	Voters int
	// Unapplied counts the entries that this node knows to be committed and has not applied.
	Unapplied uint64
	// Disk is nil if it is unknown.
	Disk *Disk
	// SnapshotAt is when the newest snapshot was taken, zero if there is none. SinceSnapshot counts the
	// entries applied after it.
	SnapshotAt    time.Time
	SinceSnapshot uint64
	// Disputed says that no locks can be granted, because the tables of the nodes differ.
	Disputed bool

	// Sync and Stalled are as in MemberStatus. RoundTrips has those to the other members, by name.
	Sync, Stalled time.Duration
	RoundTrips    map[string]time.Duration

	// Only the leader sets the rest. Reachable counts the voters that can acknowledge the next entry,
	// itself included.
	Reachable int
	// Lag is how many committed entries each other member lacks, by name.
	Lag map[string]uint64
}

// Health reads from the disk, and not from the network.
func (n *Node) Health() Health {
	committed, applied := n.raft.CommitIndex(), n.fsm.Applied()
	h := Health{
		Term: n.raft.CurrentTerm(), Voters: len(n.voters()), Unapplied: committed - min(committed, applied),
		Disk:          n.diskSpace(),
		SinceSnapshot: applied, Disputed: n.tables.dispute.Load() != nil,
	}
	if snapshots, _ := n.stores.Snapshots.List(); len(snapshots) > 0 { // the store logs an error
		h.SinceSnapshot -= min(applied, snapshots[0].Index)
		var term, index, ms int64
		if _, err := fmt.Sscanf(snapshots[0].ID, "%d-%d-%d", &term, &index, &ms); err == nil { // only the name has the time
			h.SnapshotAt = time.UnixMilli(ms)
		}
	}
	h.Sync, h.Stalled = n.diskTimes()
	h.RoundTrips = make(map[string]time.Duration)
	for _, server := range n.servers() {
		if took := n.health.roundTrip(server.ID); took > 0 {
			h.RoundTrips[memberid.Display(string(server.ID))] = took
		}
	}
	l := n.currentLeader().self
	if l == nil {
		return h
	}
	if h.Lag = make(map[string]uint64); h.Stalled == 0 {
		h.Reachable = 1
	}
	for _, server := range n.servers() {
		if server.ID == n.id {
			continue
		}
		known := l.progress.of(server.ID)
		h.Lag[memberid.Display(string(server.ID))] = committed - min(committed, known.matched)
		if server.Suffrage == raft.Voter && l.follows(server.ID) {
			h.Reachable++
		}
	}
	return h
}
