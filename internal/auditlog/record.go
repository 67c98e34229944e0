package auditlog

import (
	"time"

	"lockd/api"
)

const (
	// maxQueued bounds the records that wait while writes fail, and maxBehind those that wait while they
	// are only slow. Further ones become a gap.
	maxQueued = 16_384
	maxBehind = 131_072
	// maxLineBytes bounds a line. The longest has the rules of a user.
	maxLineBytes = 256 << 10
	// headBytes is how much of a file decides whether it is text.
	headBytes = 512
	// syncInterval is how often the file is synced, and how often a failed write is tried again.
	syncInterval = time.Second
	// stalledAfter is how long a write may hang before Log.Err reports it.
	stalledAfter = 10 * time.Second
	// closeTimeout is how long Close waits for a disk that hangs.
	closeTimeout = 2 * time.Second
	// maxFindings bounds each list of a Report.
	maxFindings = 100
	// maxStrayLines is how many lines Verify skips in one file, because they are not the next record. A node writes
	// none, and a megabyte of gzip can contain a billion.
	maxStrayLines = 100_000
	// maxSegments is gate.MaxSegments. The check for conflicts takes memory for each segment of a reference.
	maxSegments = 32
)

const (
	kindGap    = "gap"
	kindLeader = "leader"
)

// Record is one line. docs/lockctl/audit.md describes the kinds.
type Record struct {
	// Seq numbers the changes of the cluster from 1. A gap stands for the changes From to Seq.
	Seq  uint64 `json:"seq"`
	From uint64 `json:"from,omitzero"`
	// Index is the log entry, and Position the event's place in it, from 1. It is 0 for other changes.
	Index    uint64    `json:"index"`
	Position uint32    `json:"position"`
	At       time.Time `json:"at,omitzero"`
	Kind     string    `json:"kind"`
	// User has asked for the change, from Address. Both are empty if the cluster acted by itself.
	User    string `json:"user,omitzero"`
	Address string `json:"address,omitzero"`
	Reason  string `json:"reason,omitzero"`

	Key   string `json:"key,omitzero"`
	Ref   string `json:"ref,omitzero"`
	Mode  string `json:"mode,omitzero"`
	Scope string `json:"scope,omitzero"`
	// Owner is the user of the run or the session.
	Owner   string `json:"owner,omitzero"`
	RunID   string `json:"run_id,omitzero"`
	Session string `json:"session,omitzero"`
	Token   uint64 `json:"token,omitzero"`
	// The other fields of a hold or request need level 3.
	api.Attributes
	// HoldFor hides that of Attributes, because lines have it after the other attributes.
	HoldFor  string `json:"hold_for,omitzero"`
	Extended bool   `json:"extended,omitzero"`
	Kept     bool   `json:"kept,omitzero"`
	Failure  string `json:"failure,omitzero"`
	// FreezeID is that of a freeze. Lifted says that User has released the hold in the place of its run. Both
	// need level 4.
	FreezeID string `json:"freeze_id,omitzero"`
	Lifted   bool   `json:"lifted,omitzero"`
	// Labels are those of a resource, as KEY=VALUE.
	Labels []string `json:"labels,omitzero"`
	// Expect is the time in which a resource that was set expects a success.
	Expect api.Duration `json:"expect,omitzero"`

	// Name is the user who was changed. Now says that a rotation has ended the former token.
	Name  string   `json:"name,omitzero"`
	Allow []string `json:"allow,omitzero"`
	Now   bool     `json:"now,omitzero"`
	// Until and Forever are the expiry that was asked for a new token.
	Until   time.Time `json:"until,omitzero"`
	Forever bool      `json:"forever,omitzero"`

	Member string `json:"member,omitzero"`
	Level  uint32 `json:"level,omitzero"`

	// Cluster is set by the Log.
	Cluster string `json:"cluster"`
}
