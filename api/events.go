package api

import "time"

// EventKind is the kind of a change: the event field of the stream.
type EventKind string

// The kinds of events. docs/reference/events.md is made from these comments.
const (
	// EventAcquired: A run was granted a name, its hold has a new mode, scope or end, or was kept.
	EventAcquired EventKind = "acquired"
	// EventReleased: A run released a hold, its session was closed, or its hold_for expired. The event includes any failure.
	EventReleased EventKind = "released"
	// EventExpired: A hold ended because its session expired.
	EventExpired EventKind = "expired"
	// EventBroken: A user broke a hold. The event has the user and the reason.
	EventBroken EventKind = "broken"
	// EventMoved: The run acquired the name again from another session. The hold has a new fencing token.
	EventMoved EventKind = "moved"
	// EventQueued: A request began to wait for the name.
	EventQueued EventKind = "queued"
	// EventLeft: A request left the queue of a name without a grant of that name.
	EventLeft EventKind = "left"
	// EventSessionOpened: A session was opened.
	EventSessionOpened EventKind = "session_opened"
	// EventSessionClosed: A session was closed.
	EventSessionClosed EventKind = "session_closed"
	// EventSessionExpired: A session got no keepalive within its TTL.
	EventSessionExpired EventKind = "session_expired"
	// EventLeader: A new leader began its term.
	EventLeader EventKind = "leader"
	// EventFrozen: A user set a freeze, or gave it a new reason and end.
	EventFrozen EventKind = "frozen"
	// EventUnfrozen: A user removed a freeze, or it expired. Other freezes may still cover the name.
	EventUnfrozen EventKind = "unfrozen"
)

// EventKinds lists all kinds of events.
var EventKinds = []EventKind{
	EventAcquired, EventReleased, EventExpired, EventBroken, EventMoved, EventQueued, EventLeft,
	EventSessionOpened, EventSessionClosed, EventSessionExpired, EventLeader, EventFrozen, EventUnfrozen,
}

// EventDropped is the event field of the last message to a reader that is too slow. Its data
// is a Problem.
const EventDropped = "dropped"

// Event is the data of one message of GET /v1/events. The message's id is the log index and
// the position within the log entry, such as "1234-0".
type Event struct {
	Kind EventKind `json:"kind"`
	At   time.Time `json:"at"`
	// Key or Ref is the name that has changed, if the event concerns a name.
	Key string `json:"key,omitzero"`
	Ref string `json:"ref,omitzero"`
	// User owns the run or the session.
	User    string `json:"user,omitzero"`
	RunID   string `json:"run_id,omitzero"`
	Session string `json:"session,omitzero"`
	Mode    Mode   `json:"mode,omitzero"`
	Scope   Scope  `json:"scope,omitzero"`
	// Token is the hold's token. A moved hold has a new one.
	Token  uint64 `json:"token,omitzero"`
	Reason string `json:"reason,omitzero"`
	// By is the user who broke or lifted a hold or removed a freeze, and Actor the address that they called from.
	By    string `json:"by,omitzero"`
	Actor string `json:"actor,omitzero"`
	// Leader is the new leader of a leader event.
	Leader *Leader `json:"leader,omitzero"`
	// Kept says that an acquired hold takes the place of one that has just ended. Failure is that of a hold
	// that was released or kept.
	Kept    bool   `json:"kept,omitzero"`
	Failure string `json:"failure,omitzero"`
	// FreezeID is the id of a freeze, and EndsAt the end that it was given.
	FreezeID string    `json:"freeze_id,omitzero"`
	EndsAt   time.Time `json:"ends_at,omitzero"`
}
