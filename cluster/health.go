package cluster

import (
	"context"
	"errors"
	"time"

	"lockd/fsm/membership"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// Health is what a node knows about itself and the cluster without asking another.
type Health struct {
	Term   uint64
	Voters int
	// Members counts the members that are not removed, with or without a vote.
	Members int
	// TimingMultiplier and KeyIDs are as in MemberStatus.
	TimingMultiplier float64
	KeyIDs           string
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
	// MissingVoters is how many more of the members should be such voters, five in all at most. A voter
	// that is leaving or was named for replacement counts as missing.
	MissingVoters int
	// Lag is how many committed entries each other member lacks, by name.
	Lag map[string]uint64
}

// Health reads from the disk, and not from the network.
func (n *Node) Health() Health {
	committed, applied := n.replica.CommitIndex(), n.replica.Applied()
	snapshot, taken := n.replica.LastSnapshot()
	h := Health{
		Term: n.replica.RaftTerm(), Voters: len(n.replica.Voters()),
		Unapplied:  committed - min(committed, applied),
		Disk:       (*Disk)(n.replica.Space()),
		SnapshotAt: taken, SinceSnapshot: applied - min(applied, snapshot),
		Disputed: n.tables.Dispute() != nil,
	}
	h.Sync, h.Stalled = n.replica.DiskTimes()
	h.RoundTrips = make(map[string]time.Duration)
	for _, server := range n.replica.Servers() {
		if took := n.peers.RoundTrip(server.ID); took > 0 {
			h.RoundTrips[memberid.Display(string(server.ID))] = took
		}
	}
	setup := n.setup()
	h.TimingMultiplier, h.KeyIDs = setup.TimingMultiplier, setup.KeyIDs
	stays := make(map[raft.ServerID]bool)
	for m := range n.Members().All() {
		if !m.Removed {
			h.Members++
			stays[raft.ServerID(m.ID)] = true
		}
	}
	l := n.router.Leader().Self
	if l == nil {
		return h
	}
	h.MissingVoters = min(h.Members, membership.MaxVoters)
	countReachable := func(id raft.ServerID) {
		if h.Reachable++; stays[id] && h.MissingVoters > 0 {
			h.MissingVoters--
		}
	}
	if h.Lag = make(map[string]uint64); h.Stalled == 0 {
		countReachable(n.env.ID)
	}
	for _, server := range n.replica.Servers() {
		if server.ID == n.env.ID {
			continue
		}
		known, works := l.Progress(server.ID)
		h.Lag[memberid.Display(string(server.ID))] = committed - min(committed, known.Matched)
		if server.Suffrage == raft.Voter && works {
			countReachable(server.ID)
		}
	}
	return h
}

// Alive returns nil if the node works, with or without a leader: raft's main loop responds, and what is
// committed gets applied. A node that waits for its disk counts as working, because a restart would not
// help it. Otherwise Alive returns an error when ctx is done. Then only a restart helps.
func (n *Node) Alive(ctx context.Context) error { return n.replica.Alive(ctx) }

// Hung returns an error if the node has failed Alive for about ten seconds. It does not block.
func (n *Node) Hung() error {
	if n.failed.Load() < hungAfterChecks {
		return nil
	}
	return *n.failure.Load()
}

// Ready returns nil if this node can acknowledge the next log entry, and otherwise says why not. It does
// not block. Only the leader itself knows whether it has a quorum: Read asks it.
func (n *Node) Ready() error {
	if reason := n.notReady().text; reason != "" {
		return errors.New(reason)
	}
	return nil
}

// WatchWrite runs a write that another part of the process makes to the data directory, and returns its
// error. fsyncs is how many the write makes. Such writes keep the disk's figures current in an idle cluster.
func (n *Node) WatchWrite(fsyncs int, write func() error) error {
	return n.replica.WatchWrite(fsyncs, write)
}

// SnapshotErr says why a snapshot that is due was not taken, or returns nil. It does not block.
func (n *Node) SnapshotErr() error { return n.replica.SnapshotErr() }

// Memory returns how much memory this node has left.
func (n *Node) Memory() Memory { return Memory(n.memory.Load()) }

// Level returns the level that the log has reached, as far as this node has applied it (rule 18).
func (n *Node) Level() uint32 { return n.replica.Level() }

// Continuations returns how often this node, as the leader, had to propose that the table goes
// on with work that was too much for one log entry.
func (n *Node) Continuations() uint64 { return n.leadership.Continuations() }
