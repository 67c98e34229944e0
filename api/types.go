package api

import "time"

// Result is the result of a command.
type Result string

// The results.
const (
	Acquired Result = "acquired"
	Queued   Result = "queued"
	Occupied Result = "occupied"
	Released Result = "released"
	NotHeld  Result = "not_held"
	Deadlock Result = "deadlock"
	Broken   Result = "broken"
	Promoted Result = "promoted"
)

// Mode says whether a hold excludes other holds.
type Mode string

// The modes. An absent mode means Exclusive.
const (
	Exclusive Mode = "exclusive"
	Shared    Mode = "shared"
)

// Scope says whether a hold on a reference covers what is below it.
type Scope string

// The scopes. An absent scope means Node.
const (
	Node Scope = "node"
	Tree Scope = "tree"
)

// End says how a hold ended.
type End string

// The ends of holds. After Expired and WasBroken, the next holder gets a Previous.
const (
	WasReleased End = "released"
	// WasClosed means that its session was closed.
	WasClosed End = "closed"
	Expired   End = "expired"
	WasBroken End = "broken"
	// WasReplaced means that only the token ended: the run moved its hold to another
	// session or strengthened it, and got a new token.
	WasReplaced End = "replaced"
)

// Client is what a client says about itself, for display.
type Client struct {
	Name string `json:"name,omitzero"`
	Host string `json:"host,omitzero"`
	PID  uint32 `json:"pid,omitzero"`
}

// Once makes a command apply exactly once (rule 12). It needs a session. Without Seq, the
// cluster applies each copy of the command.
type Once struct {
	// Seq numbers the session's commands from 1.
	Seq uint64 `json:"seq,omitzero"`
	// Acked says that the client has seen the answers to all seqs up to this one.
	Acked uint64 `json:"acked,omitzero"`
	// Done has later seqs whose answers the client has seen.
	Done []uint64 `json:"done,omitzero"`
}

// Hold is one run's hold on one name.
type Hold struct {
	// Ref is set in a Conflict. It is the reference of the hold, which may be above or below the one that was
	// requested.
	Ref string `json:"ref,omitzero"`
	// User owns the run. It is absent without a token.
	User string `json:"user,omitzero"`
	// RunID is empty if the hold has ended, and a lock delay or MinHold keeps the name blocked.
	RunID   string `json:"run_id,omitzero"`
	Session string `json:"session,omitzero"`
	Token   uint64 `json:"token"`
	Mode    Mode   `json:"mode"`
	// Scope is absent for keys.
	Scope      Scope     `json:"scope,omitzero"`
	AcquiredAt time.Time `json:"acquired_at"`
	HeldMS     int64     `json:"held_ms"`
	Reason     string    `json:"reason,omitzero"`
	Client     Client    `json:"client"`
	// ExpiresInMS is the rest of the session's lease. It is absent without a session, and
	// if the leader did not answer.
	ExpiresInMS *int64 `json:"expires_in_ms,omitzero"`
	// Ended says how the last run's hold ended, if the name is blocked.
	Ended End `json:"ended,omitzero"`
	// Limit and Slot are absent for references without a limit.
	Limit uint32  `json:"limit,omitzero"`
	Slot  *uint32 `json:"slot,omitzero"`
	// MinHoldUntil is absent without MinHold, and when that is over.
	MinHoldUntil time.Time `json:"min_hold_until,omitzero"`
	// LastHeardMS is the time since the leader last renewed the session's lease. It comes with ExpiresInMS.
	LastHeardMS *int64 `json:"last_heard_ms,omitzero"`
	Attributes
	// EndsAt is when HoldFor is over.
	EndsAt time.Time `json:"ends_at,omitzero"`
	// Kept says that the hold has outlasted its job, and Failure why, if the work has failed. ToBeKept says
	// that it is going to stay when it leaves its session, or when the job of a broken hold has let go.
	Kept     bool   `json:"kept,omitzero"`
	Failure  string `json:"failure,omitzero"`
	ToBeKept bool   `json:"to_be_kept,omitzero"`
	// StoppingRunID is the run whose hold was broken, while the name waits for that run to let go (rule 33).
	StoppingRunID string `json:"stopping_run_id,omitzero"`
}

// HoldersAndWaiters is one page of the holders and of the waiting requests of a name.
type HoldersAndWaiters struct {
	// Holders are in the order of their grants, Waiters in that of the queue.
	Holders []Hold `json:"holders"`
	Waiters []Wait `json:"waiters"`
	// HolderCount and WaiterCount count all of them, on whatever page.
	HolderCount int `json:"holder_count"`
	WaiterCount int `json:"waiter_count"`
	// Next is the parameter after of the next page of this name. It is absent on the last
	// page.
	Next string `json:"next,omitzero"`
}

// Wait is one waiting request, as seen at one name.
type Wait struct {
	User    string `json:"user,omitzero"`
	RunID   string `json:"run_id"`
	Session string `json:"session"`
	Mode    Mode   `json:"mode"`
	// Scope is absent for keys.
	Scope Scope `json:"scope,omitzero"`
	// Limit is absent for references without a limit.
	Limit  uint32 `json:"limit,omitzero"`
	Latest bool   `json:"latest,omitzero"`
	// Position in the queue, from 1.
	Position uint32 `json:"position"`
	WaitedMS int64  `json:"waited_ms"`
	Blockers
	// BlockedAt has the reference at which each run of BlockedBy is in the way. It is absent if all are here.
	BlockedAt []string `json:"blocked_at,omitzero"`
	// BlockedRefs has the first other references in its way that stay blocked after their holds have ended.
	BlockedRefs []string `json:"blocked_refs,omitzero"`
	Reason      string   `json:"reason,omitzero"`
	Client      Client   `json:"client"`
	// Request is the request's number, by which a break removes it.
	Request uint64 `json:"request,omitzero"`
	Attributes
	// PoolSize is the number of references of which the request wants Any. RunRequest names them.
	PoolSize int `json:"pool_size,omitzero"`
	// Parked says that fewer than Any of them are in service. The request then keeps none from others.
	Parked bool `json:"parked,omitzero"`
	// SameRun says that the request waits for another client of its own run, and blocks no other request (rule 32).
	SameRun bool `json:"same_run,omitzero"`
	// PromotedBy is nil unless an operator has put the request ahead of the ordinary ones.
	PromotedBy *BrokenBy `json:"promoted_by,omitzero"`
	// Where is nil unless the request selects among the resources below the reference. It then has no PoolSize.
	Where []string `json:"where,omitzero"`
}

// NamedWait is a waiting request with the reference that it wants.
type NamedWait struct {
	Ref string `json:"ref"`
	Wait
}

// Blockers are the runs for which a request waits.
type Blockers struct {
	// BlockedBy has the first runs: those that hold, then those that came before.
	BlockedBy []string `json:"blocked_by"`
	// BlockedByUsers has the user of each of these runs. It is absent if all are UserNobody.
	BlockedByUsers []string `json:"blocked_by_users,omitzero"`
	// MoreBlockers says that there are more.
	MoreBlockers bool `json:"more_blockers,omitzero"`
	// Hidden says that the request also wants names that the caller may not read.
	Hidden bool `json:"hidden,omitzero"`
	// FrozenBy has the first references whose freezes are in its way.
	FrozenBy []string `json:"frozen_by,omitzero"`
}

// Previous says that the last holder of a name ended badly.
type Previous struct {
	RunID string `json:"run_id"`
	End   End    `json:"end"`
}

// PreviousFailure says that an earlier holder of a name has failed, has crashed or was broken (rule 34).
type PreviousFailure struct {
	RunID string `json:"run_id"`
	// Failure is the text of the holder's release, or else "expired" or "broken".
	Failure string `json:"failure"`
}

// QueuedAnswer is the 202 answer to an acquire that still waits when its poll is over. Send the
// same body again, to any node, to go on waiting in the same place.
type QueuedAnswer struct {
	Result     Result `json:"result"`
	Position   uint32 `json:"position"`
	Waiting    uint32 `json:"waiting"`
	WaitLeftMS int64  `json:"wait_left_ms"`
	Session    string `json:"session"`
	// SameRun says that the request waits for another client of its own run (rule 32).
	SameRun bool `json:"same_run,omitzero"`
}
