package api

import "time"

// Leader is a cluster's leader: the answer to GET /v1/leader.
type Leader struct {
	ID        string `json:"id"`
	ClientURL string `json:"client_url"`
	Term      uint64 `json:"term"`
}

// LeaderTransfer is the body of POST /v1/leader/transfer. Without To the present leader
// chooses its successor. To is a member's name or id.
type LeaderTransfer struct {
	To string `json:"to,omitzero"`
}

// LeaderRef names a leader in Status.
type LeaderRef struct {
	ID        string `json:"id"`
	ClientURL string `json:"client_url"`
}

// StateHash is the hash of the whole lock table at one index. Two nodes with the same
// index must have the same hash, if their builds compute it in the same way.
type StateHash struct {
	Index uint64 `json:"index"`
	// Hash is 16 hexadecimal digits.
	Hash string `json:"hash"`
}

// Member is one node of the cluster, as the node asked sees it.
type Member struct {
	// ID is the member's name. While a member is replaced, two have the same: MemberID tells them
	// apart.
	ID       string `json:"id"`
	MemberID string `json:"member_id"`
	// PeerAddr is where the other members reach this one, or "" if that is not known.
	PeerAddr  string `json:"peer_addr"`
	ClientURL string `json:"client_url"`
	// Suffrage is voter or nonvoter.
	Suffrage string      `json:"suffrage"`
	State    MemberState `json:"state,omitzero"`
	// Replaceable says that the member was named for replacement, and its successor has not joined yet.
	Replaceable bool `json:"replaceable,omitzero"`
	// Healthy says that the member answered the node asked.
	Healthy bool `json:"healthy"`
	// Trouble says why the node asked could not connect to the member when it last tried. It is
	// absent if the member answered, or took the connection and does not answer.
	Trouble string `json:"trouble,omitzero"`
	// Table is how the member's lock table compares with that of the node asked: agrees or
	// differs. It is absent for that node and before the first comparison.
	Table string `json:"table,omitzero"`
	// AppliedLag is the number of log entries that the member has not applied yet.
	AppliedLag uint64 `json:"applied_lag"`

	// The fields below come from the member. They are absent if it did not answer.

	// Role is leader, follower, candidate or shutdown.
	Role    string `json:"role,omitzero"`
	Term    uint64 `json:"term,omitzero"`
	Version string `json:"version,omitzero"`
	// MaxLevel is the highest level that its build knows (rule 18).
	MaxLevel uint32 `json:"max_level,omitzero"`
	// LastContactMS is the time since the member last heard from the leader. It is
	// absent on the leader, and before the first contact.
	LastContactMS *int64 `json:"last_contact_ms,omitzero"`
	// Disk is absent if the member cannot find out.
	Disk *Disk `json:"disk,omitzero"`
	// FsyncMS is how long an fsync takes on the member. It is absent until the member has measured it.
	FsyncMS float64 `json:"fsync_ms,omitzero"`
	// StalledMS is how long an overdue write has been waiting for the member's disk. It is absent
	// if there is none.
	StalledMS int64 `json:"stalled_ms,omitzero"`
	// RoundTripMS is the round trip between the node asked and the member. It is absent for that node.
	RoundTripMS float64 `json:"round_trip_ms,omitzero"`
	// NotReady says why the member cannot acknowledge the next log entry. It is absent if the member
	// can.
	NotReady string `json:"not_ready,omitzero"`

	// TimingMultiplier is the member's --timing-multiplier.
	TimingMultiplier float64 `json:"timing_multiplier,omitzero"`
	// ClusterKeys has the public ids of the member's cluster keys, separated by commas. The first key
	// signs. An id is a hash that tells nothing about its key.
	ClusterKeys string `json:"cluster_keys,omitzero"`
	// ClockOffsetMS is how far the member's clock is ahead of that of the node asked, at least. It is
	// negative for a clock that is behind.
	ClockOffsetMS *int64 `json:"clock_offset_ms,omitzero"`
	// Certificate is that of the member's client port. It is absent without TLS.
	Certificate *Validity `json:"certificate,omitzero"`
}

// An Obstacle makes a new connection fail, while open ones may still work, or keeps a node from one of its tasks.
type Obstacle struct {
	// Member is the name of the member that has found it.
	Member string `json:"member"`
	// Kind is one of the constants below.
	Kind   string `json:"kind"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
}

// The kinds of Obstacle.
const (
	// ObstacleNetwork means that a member cannot connect to a port of another one that runs.
	ObstacleNetwork = "network"
	// ObstacleCertificate means that the member's --tls-cert fails, now or after a restart.
	ObstacleCertificate = "certificate"
	// ObstacleKey means that the member's file with the cluster key would fail after a restart.
	ObstacleKey = "key"
	// ObstacleConfig means that the member can no longer load its configuration.
	ObstacleConfig = "config"
	// ObstacleHost means that the member's next start would fail at a port or a path.
	ObstacleHost = "host"
	// ObstacleTask means that the member has stopped doing a task, such as writing its audit log.
	ObstacleTask = "task"
	// ObstacleOtherCluster means that members of another cluster take the member for one of theirs.
	ObstacleOtherCluster = "other_cluster"
)

// Validity is the time in which clients accept a certificate.
type Validity struct {
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
}

// Voters is the answer to GET /v1/voters: where clients reach the members that vote.
type Voters struct {
	// Self is the client URL of the node that answers. A client that has asked another URL has a proxy
	// in between.
	Self string `json:"self"`
	// ClientURLs lacks the voters that are leaving, and those that have never answered that node.
	ClientURLs []string `json:"client_urls"`
	// Version changes with ClientURLs. A keepalive reports it, so that a holder need not ask again and again.
	Version string `json:"version,omitzero"`
}

// IsReady reports whether the member has answered, and knows no reason why it could not acknowledge
// the next log entry.
func (m Member) IsReady() bool { return m.Healthy && m.NotReady == "" }

// Disk describes the file system with a node's files.
type Disk struct {
	TotalBytes uint64 `json:"total_bytes"`
	// FreeBytes is what the user of the lockd process can still write.
	FreeBytes uint64 `json:"free_bytes"`
}

// Status is the answer to GET /v1/status. It describes the cluster as the node asked sees
// it, and needs no quorum.
type Status struct {
	Node string `json:"node"`
	// Role is leader, follower, candidate or shutdown.
	Role string `json:"role"`
	Term uint64 `json:"term"`
	// Leader is nil when none is known.
	Leader       *LeaderRef `json:"leader"`
	AppliedIndex uint64     `json:"applied_index"`
	CommitIndex  uint64     `json:"commit_index"`
	StateHash    StateHash  `json:"state_hash"`
	Members      []Member   `json:"members"`
	Version      string     `json:"version"`
	// Level is the one that the log has reached.
	Level uint32 `json:"level,omitzero"`
	// Frozen says that the cluster was restored and grants nothing yet (rule 17). Thawing says that it
	// will by itself.
	Frozen  bool `json:"frozen,omitzero"`
	Thawing bool `json:"thawing,omitzero"`
	// CatchingUp says that the node has not caught up since it started. It serves no lock data, and Level,
	// Frozen, BackupAt and the states of the members may be out of date.
	CatchingUp bool `json:"catching_up,omitzero"`
	// BackupAt is the time of the last backup. It is absent if there was none.
	BackupAt time.Time `json:"backup_at,omitzero"`
	// Time is the clock of the node asked, and ClusterTime the one that dates holds and their ends (rule 11).
	Time        time.Time `json:"time,omitzero"`
	ClusterTime time.Time `json:"cluster_time,omitzero"`
	// Obstacles is what the members found when they last tried new connections. A request for the status has them
	// try again, and Trying says that one of them is not done.
	Obstacles []Obstacle `json:"obstacles,omitzero"`
	Trying    bool       `json:"trying,omitzero"`
	// ExpiringTokens lists 20 at most, the earliest first.
	ExpiringTokens []ExpiringToken `json:"expiring_tokens,omitzero"`
}

// Thaw is the body of POST /v1/thaw. Now lets grants begin without a wait.
type Thaw struct {
	Now bool `json:"now,omitzero"`
	// Force thaws even if members of another cluster have called.
	Force bool `json:"force,omitzero"`
}
