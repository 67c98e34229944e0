package history

import (
	"math"
	"strings"
	"time"
)

// Kind is the kind of an operation.
type Kind string

const (
	Open      Kind = "open"
	Keepalive Kind = "keepalive"
	Close     Kind = "close"
	Acquire   Kind = "acquire"
	Release   Kind = "release"
	Downgrade Kind = "downgrade"
	Break     Kind = "break"
	Read      Kind = "read"
)

// Outcome is the result of an operation.
type Outcome string

// Occupied, NotHeld, Superseded and Gone (the session does not exist) are answers of the lock table. None means that
// the command was certainly not applied. Unknown includes operations without an answer.
const (
	OK         Outcome = "ok"
	Occupied   Outcome = "occupied"
	NotHeld    Outcome = "not_held"
	Superseded Outcome = "superseded"
	Gone       Outcome = "gone"
	None       Outcome = "none"
	Unknown    Outcome = "unknown"
)

// Never is the End of an operation without an answer.
const Never = math.MaxInt64

// Name is "k:" and a key, or "r:" and a reference.
type Name string

// Key returns the name of a key.
func Key(text string) Name { return Name("k:" + text) }

// Ref returns the name of a reference in canonical form.
func Ref(path string) Name { return Name("r:" + path) }

func (n Name) IsKey() bool { return strings.HasPrefix(string(n), "k:") }

// Text returns the key or reference without the prefix.
func (n Name) Text() string { return string(n[2:]) }

// Partition returns the key itself, or the first segment of the reference. Names of different partitions are
// independent. An acquire must not use several partitions.
func (n Name) Partition() string {
	if n.IsKey() {
		return string(n)
	}
	root, _, _ := strings.Cut(string(n), "/")
	return root
}

// A Want is one name of a command. For a downgrade it has the new mode and scope.
type Want struct {
	Name   Name `json:"name"`
	Shared bool `json:"shared,omitempty"`
	Tree   bool `json:"tree,omitempty"`
	// Token is the token that was granted or is released; zero if the client does not know it.
	Token uint64 `json:"token,omitempty"`
}

// A Holder is a hold in an answer. A closed name has no run.
type Holder struct {
	Name   Name   `json:"name"`
	Run    string `json:"run"`
	Token  uint64 `json:"token"`
	Shared bool   `json:"shared,omitempty"`
	Tree   bool   `json:"tree,omitempty"`
}

// An Op is one operation of one client. Times are nanoseconds of Now.
type Op struct {
	Client  string  `json:"client"`
	Node    string  `json:"node,omitempty"`
	Kind    Kind    `json:"kind"`
	Start   int64   `json:"start"`
	End     int64   `json:"end"`
	Outcome Outcome `json:"outcome"`
	// Index is the answer's Lockd-Index, or zero. Exact is set if the change was made at exactly this index, because
	// the command was sent only once.
	Index uint64 `json:"index,omitempty"`
	Exact bool   `json:"exact,omitempty"`

	// Run is the run of the hold; for a break, the run that loses it. A session that was opened with a run is
	// private to an acquire of that run.
	Run string `json:"run,omitempty"`
	// Again is set if the client may have acquired a second time after it lost its session. See SeparateAcquires.
	Again bool `json:"again,omitempty"`
	// Resent is set for a granted acquire without a seq, of which another copy may still be on its way (rule 12).
	Resent  bool   `json:"resent,omitempty"`
	Session string `json:"session,omitempty"`
	// Leased is set for an acquire in a session that the history does not name.
	Leased bool   `json:"leased,omitempty"`
	Wants  []Want `json:"wants,omitempty"`
	// Limit is that of an acquire. Zero means 1 for a key, and no limit for references. References with a limit
	// must be shared.
	Limit int `json:"limit,omitempty"`
	// An acquire with Any asks for that many names of Pool. Wants has the granted names if the outcome is OK, and
	// else all. A partition with pools must have no holds without a session: the checks do not know parked requests.
	Any  int    `json:"any,omitempty"`
	Pool []Want `json:"pool,omitempty"`
	// TTL is that of an opened session. Delay is the lock delay of the session of an acquire.
	TTL   time.Duration `json:"ttl,omitempty"`
	Delay time.Duration `json:"delay,omitempty"`
	// MinHold and Latest are those of an acquire. A hold with MinHold must be exclusive or a key's, and must not be
	// broken or downgraded. SupersededBy is the run that the answer Superseded names.
	MinHold      time.Duration `json:"min_hold,omitempty"`
	Latest       bool          `json:"latest,omitempty"`
	SupersededBy string        `json:"superseded_by,omitempty"`
	// Holders are the holds that a read or a refusal has returned. Only reads of references include modes and scopes.
	Holders []Holder `json:"holders,omitempty"`
	// Repeated is set if a refusal says that an earlier copy of the command was refused (rule 12).
	Repeated bool `json:"repeated,omitempty"`
	// Queued are the times at which answers said that the acquire was queued, in ascending order.
	Queued []int64 `json:"queued,omitempty"`
	// Note is only displayed.
	Note string `json:"note,omitempty"`
}

// partition returns the partition of the command, or "" for commands about sessions.
func (o *Op) partition() string {
	if len(o.Wants) == 0 {
		return ""
	}
	return o.Wants[0].Name.Partition()
}

// mayBeApplied reports whether the command may have been applied.
func (o *Op) mayBeApplied() bool { return o.Outcome == OK || o.Outcome == Unknown }

// isInSession reports whether the holds of an acquire belong to a session, so that a break waits for them (rule 33).
func (o *Op) isInSession() bool { return o.Session != "" || o.Leased }
