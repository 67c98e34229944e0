package cluster

import (
	"fmt"
	"io"
	"slices"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Config configures a Node. Start with DefaultConfig.
type Config struct {
	// ID is this member's id. No other member has, or ever had, the same. The other members
	// use it as this node's address, for Transport and Link.
	ID string
	// ClusterID is the cluster's id. It is unused if Stores is set.
	ClusterID string
	// DataDir holds the log, the snapshots and cluster.json. Start creates it. It is
	// unused if Stores is set.
	DataDir string
	// DataDirLock is what datadir.Lock has returned for DataDir. Without it, Start
	// locks DataDir itself. The node closes it.
	DataDirLock io.Closer
	// Voters are the members that a new log begins with; every one of them needs the same
	// list. If it is empty, this node joins a cluster: it waits until a leader sends the log.
	// A log that is not empty has the members itself.
	Voters []string
	// Closed says that a cluster which this node founds needs tokens from its first request on.
	Closed bool
	// JoinNonce is not zero if this node joined, or is to join, a cluster that others have founded. It
	// is the Nonce of its membership.Join. While the node is no member, it asks the members whose ids
	// KnownMembers returns to make it one.
	JoinNonce    uint64
	KnownMembers func() []string
	// ClientURL is where this node serves clients. The other members learn it from the
	// log.
	ClientURL string
	// Hosts are the names and addresses in its certificates for clients.
	Hosts   []string
	Version string
	// KeyIDs returns the public ids of the cluster keys, and CertificateValidity the validity of the
	// certificate of the client port. Status shows them. Both may be nil, and must not block.
	KeyIDs              func() []string
	CertificateValidity func() (from, until time.Time)
	// Obstacles returns what would fail a new connection, and whether the node is trying anew. Status
	// shows that. It may be nil, and must not block.
	Obstacles func() (found []Obstacle, isTrying bool)

	// Transport carries raft's own messages. It must support pre-vote. The node does
	// not close it.
	Transport raft.Transport
	// Link carries requests between nodes. It may be nil in a cluster of one. The other
	// ends call Node.Serve. A Link may also be a StopReporter.
	Link Link
	// Stores replaces the files in DataDir, for tests.
	Stores *raftstore.Stores

	// Reader answers the queries of Node.Read on the leader.
	Reader Reader

	Timing Timing
	// SnapshotEntries and SnapshotBytes are how many entries, and how many bytes of
	// them, are applied before the next snapshot. The limit that is reached first counts.
	SnapshotEntries uint64
	SnapshotBytes   uint64
	// TrailingLogs is how many entries, at least two, stay in the log behind a
	// snapshot, unless they have more than SnapshotBytes. A member that was away for
	// fewer entries needs no snapshot.
	TrailingLogs uint64

	Logger hclog.Logger
	// Clock returns the time, with a monotonic reading.
	Clock func() time.Time
	// wallClock, unless it is nil, replaces the wall reading of Clock. A test cannot step that reading alone.
	wallClock func() time.Time
	// Memory says whether this node may soon run out of memory.
	Memory func() Memory
	// HistoryBytes, unless it is zero, is the memory that this node has for each of three things: recent events, the
	// last endings of names, and the long history. For the last two, it has the whole cluster forget the oldest.
	HistoryBytes int
	// OnApply, if it is not nil, is told what each log entry did, also when a restarted node applies
	// the entry again. It must not block.
	OnApply func(*fsm.Applied)
	// Observer is told of the node's work.
	Observer Observer
	// OnFatal is called once, from any goroutine, when the node cannot go on safely.
	// The process must then end. The error says what the operator should do. After a bug in
	// the lock table, Start and the methods of Node may block for ever.
	OnFatal func(error)
}

// A Reader answers a query from one version of the table. lease returns how much of a
// session's TTL is left; it is nil for Node.QueryStale. Reader must be safe for concurrent
// use and must not keep query. The query of Node.CatchUp is empty.
type Reader func(view *gate.View, index uint64, lease func(gate.SessionID) (time.Duration, bool), query []byte) []byte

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

// Timing contains the durations that the node's behaviour depends on. `go doc ./cluster/internal/env Timing`
// describes them.
type Timing env.Timing

// DefaultTiming returns the durations for machines with an fsync of up to 2 s, a round trip of
// up to 300 ms, and pauses of up to 900 ms.
func DefaultTiming() Timing {
	return Timing{
		Heartbeat:     1250 * time.Millisecond,
		Election:      1250 * time.Millisecond,
		Lease:         1250 * time.Millisecond,
		Commit:        20 * time.Millisecond,
		LeaderWait:    2 * time.Second,
		RetryPause:    25 * time.Millisecond,
		Answer:        3 * time.Second,
		Resend:        10 * time.Second,
		Tick:          50 * time.Millisecond,
		Stall:         250 * time.Millisecond,
		StuckWrite:    5 * time.Minute,
		SnapshotCheck: 5 * time.Second,
	}
}

// Scale multiplies the durations that depend on the speed of the machines and the
// network. All members should use the same factor.
func (t Timing) Scale(factor float64) Timing {
	for _, d := range []*time.Duration{
		&t.Heartbeat, &t.Election, &t.Lease, &t.Commit, &t.LeaderWait, &t.RetryPause,
		&t.Answer, &t.Resend, &t.Tick, &t.Stall, &t.StuckWrite,
	} {
		*d = time.Duration(float64(*d) * factor)
	}
	return t
}

// DefaultConfig returns a Config with every value that has a sensible default.
func DefaultConfig() Config {
	return Config{
		Version:         "dev",
		Timing:          DefaultTiming(),
		SnapshotEntries: 32_768,
		SnapshotBytes:   128 << 20,
		TrailingLogs:    16_384,
		Logger:          hclog.NewNullLogger(),
		Clock:           time.Now,
		Observer:        noObserver{},
		Memory:          func() Memory { return MemoryEnough },
	}
}

// Validate returns an error that wraps ErrConfig and says what is wrong.
func (c *Config) Validate() error {
	if err := c.validateVoters(); err != nil {
		return err
	}
	_, prevote := c.Transport.(raft.WithPreVote)
	switch {
	case c.DataDir == "" && c.Stores == nil:
		return fmt.Errorf("%w: DataDir is empty", ErrConfig)
	case c.Transport == nil:
		return fmt.Errorf("%w: Transport is nil", ErrConfig)
	case !prevote:
		return fmt.Errorf("%w: Transport does not offer pre-vote", ErrConfig)
	case c.Link == nil && !slices.Equal(c.Voters, []string{c.ID}):
		return fmt.Errorf("%w: Link is nil", ErrConfig)
	case c.Reader == nil, c.Logger == nil, c.Clock == nil, c.Memory == nil, c.Observer == nil, c.OnFatal == nil:
		return fmt.Errorf("%w: Reader, Logger, Clock, Memory, Observer and OnFatal are needed", ErrConfig)
	case c.JoinNonce != 0 && c.KnownMembers == nil:
		return fmt.Errorf("%w: KnownMembers is needed to join", ErrConfig)
	case c.SnapshotEntries == 0 || c.SnapshotBytes == 0:
		return fmt.Errorf("%w: SnapshotEntries and SnapshotBytes must be positive", ErrConfig)
	}
	return c.Timing.validate()
}

func (c *Config) validateVoters() error {
	if len(c.Voters) > membership.MaxVoters {
		return fmt.Errorf("%w: %d voters, %d are allowed", ErrConfig, len(c.Voters), membership.MaxVoters)
	}
	if len(c.Voters) > 0 && !slices.Contains(c.Voters, c.ID) {
		return fmt.Errorf("%w: the voters do not list this node, %q", ErrConfig, c.ID)
	}
	for i, id := range append([]string{c.ID}, c.Voters...) {
		switch {
		case id == "" || len(id) > env.MaxIDBytes:
			return fmt.Errorf("%w: member id %q must have 1 to %d bytes", ErrConfig, id, env.MaxIDBytes)
		case i > 0 && slices.Contains(c.Voters[i:], id):
			return fmt.Errorf("%w: member %s is listed twice", ErrConfig, id)
		}
	}
	return nil
}

func (t *Timing) validate() error {
	for _, d := range []time.Duration{
		t.Heartbeat, t.Election, t.Lease, t.Commit, t.LeaderWait, t.RetryPause, t.Answer,
		t.Resend, t.Tick, t.Stall, t.StuckWrite, t.SnapshotCheck,
	} {
		if d <= 0 {
			return fmt.Errorf("%w: a duration of Timing is not positive", ErrConfig)
		}
	}
	if t.Stall < 2*t.Tick {
		return fmt.Errorf("%w: Timing.Stall must be at least twice Timing.Tick", ErrConfig)
	}
	return nil
}
