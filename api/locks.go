package api

import "time"

// LockWant is one reference of an acquire.
type LockWant struct {
	Ref   string `json:"ref"`
	Mode  Mode   `json:"mode,omitzero"`
	Scope Scope  `json:"scope,omitzero"`
}

// LockAcquire is the body of POST /v1/locks/acquire. Send either Ref with Mode and Scope, or
// Refs.
type LockAcquire struct {
	Ref   string     `json:"ref,omitzero"`
	Mode  Mode       `json:"mode,omitzero"`
	Scope Scope      `json:"scope,omitzero"`
	Refs  []LockWant `json:"refs,omitzero"`
	RunID string     `json:"run_id"`
	// Send Session, or TTL to open a session for this acquire alone. Wait needs one of
	// them. With neither, the acquire must ask for a persistent hold.
	Session string   `json:"session,omitzero"`
	TTL     Duration `json:"ttl,omitzero"`
	// Wait is how long the request may wait in the queue. Zero means not at all.
	Wait Duration `json:"wait,omitzero"`
	// Persistent holds belong to no session: they stay until they are released. Session or
	// TTL is then for the waiting request alone.
	Persistent bool `json:"persistent,omitzero"`
	// Latest ends the user's older waiting request with Latest for the same names. It needs Wait,
	// Session and Seq.
	Latest bool `json:"latest,omitzero"`
	// MinHold keeps what is granted blocked for that long after the grant, even if the hold ends sooner.
	MinHold Duration `json:"min_hold,omitzero"`
	// Poll asks for a QueuedAnswer if the request still waits after that time.
	Poll   *Duration `json:"poll,omitzero"`
	Reason string    `json:"reason,omitzero"`
	Once
	// Limit is the number of runs that may hold each reference while this one does. Above 1
	// the holds are shared, so leave Mode out.
	Limit uint32 `json:"limit,omitzero"`
	Attributes
	// Extend gives the holds that the run has on the references the end that HoldFor asks for, counted from
	// now, or without HoldFor none. They keep their tokens. A hold in a session stays there, and is kept
	// with that end when it leaves the session.
	Extend bool `json:"extend,omitzero"`
	// Where, unless it is nil, asks for Any of the resources below Ref that meet all these conditions, such as
	// "os=android" and "rack!=3". Any then defaults to 1.
	// "ports~=usb" matches one of the words of a value, which spaces or commas separate.
	Where []string `json:"where,omitzero"`
	// Open opens Session first, if that is only reserved. It needs Seq.
	Open *SessionOpen `json:"open,omitzero"`
}

// Grant has the fields that the grant of a key and that of a reference have in common.
type Grant struct {
	Token uint64 `json:"token"`
	// Previous is nil unless the last holder ended badly.
	Previous *Previous `json:"previous,omitzero"`
	// PreviousFailure is nil unless the work of an earlier holder has failed, or Previous is set.
	PreviousFailure *PreviousFailure `json:"previous_failure,omitzero"`
}

// LockGrant is one reference that a run holds.
type LockGrant struct {
	// Ref is in canonical form.
	Ref   string `json:"ref"`
	Mode  Mode   `json:"mode"`
	Scope Scope  `json:"scope"`
	Grant
	// Limit and Slot are absent without a limit. Slot is the lowest number, from 0, that no other holder had.
	Limit uint32  `json:"limit,omitzero"`
	Slot  *uint32 `json:"slot,omitzero"`
	Attributes
	// EndsAt is when HoldFor is over.
	EndsAt time.Time `json:"ends_at,omitzero"`
	// Labels is nil unless the reference is a resource with labels.
	Labels *Labels `json:"labels,omitzero"`
}

// LockAcquired is the 200 answer to LockAcquire and LockDowngrade.
type LockAcquired struct {
	Result     Result      `json:"result"`
	RunID      string      `json:"run_id"`
	Session    string      `json:"session,omitzero"`
	Reentrant  bool        `json:"reentrant"`
	Locks      []LockGrant `json:"locks"`
	AcquiredAt time.Time   `json:"acquired_at"`
}

// Conflict is one reference that an acquire did not get.
type Conflict struct {
	Ref     string `json:"ref"`
	Holders []Hold `json:"holders"`
	// Waiting is the number of requests that wait for the reference.
	Waiting uint32 `json:"waiting"`
	// Freezes are in its way, too. Holders may then be empty.
	Freezes []Freeze `json:"freezes,omitzero"`
}

// LockGive is one reference of a release.
type LockGive struct {
	Ref string `json:"ref"`
	// Token, if set, must be the token of the hold.
	Token uint64 `json:"token,omitzero"`
}

// LockRelease is the body of POST /v1/locks/release. Send either Ref with Token, or Refs.
type LockRelease struct {
	Ref     string     `json:"ref,omitzero"`
	Token   uint64     `json:"token,omitzero"`
	Refs    []LockGive `json:"refs,omitzero"`
	RunID   string     `json:"run_id"`
	Session string     `json:"session,omitzero"`
	// Withdraw only takes the run's waiting request out of the queue, and keeps its holds.
	Withdraw bool `json:"withdraw,omitzero"`
	Once
	Failed
	// Close also closes Session, unless that has other holds or requests.
	Close bool `json:"close,omitzero"`
	// Success claims that the work has succeeded (rule 29).
	Success bool `json:"success,omitzero"`
}

// LockReleased is the 200 answer to LockRelease.
type LockReleased struct {
	Result Result   `json:"result"`
	Refs   []string `json:"refs"`
	// Kept says that the run has a persistent hold in the place of one of them.
	Kept bool `json:"kept,omitzero"`
	// Verdict says what the cluster has recorded for the job. It is absent below level 7.
	Verdict Verdict `json:"verdict,omitzero"`
}

// LockDowngrade is the body of POST /v1/locks/downgrade. The hold gets Mode and Scope, which must
// not be stronger than now, and keeps its token. An absent Mode or Scope does not change. If both
// are absent, the mode becomes Shared.
type LockDowngrade struct {
	Ref     string `json:"ref"`
	RunID   string `json:"run_id"`
	Token   uint64 `json:"token,omitzero"`
	Mode    Mode   `json:"mode,omitzero"`
	Scope   Scope  `json:"scope,omitzero"`
	Session string `json:"session,omitzero"`
	Once
}

// LockBreak is the body of POST /v1/locks/break. Session matters only for Once.
type LockBreak struct {
	Ref    string `json:"ref"`
	Token  uint64 `json:"token,omitzero"`
	Reason string `json:"reason"`
	// Client says who breaks it, for the name's history.
	Client  *Client `json:"client,omitzero"`
	Session string  `json:"session,omitzero"`
	Once
	// Request, in place of Token, is the number of a waiting request that is to leave the queue.
	Request uint64 `json:"request,omitzero"`
	// Lift ends a persistent hold as if its run had released it: that is no loss, and repairs a kept failure.
	// It needs no Reason.
	Lift bool `json:"lift,omitzero"`
}

// LockState is one reference: the answer to GET /v1/locks/{ref}.
type LockState struct {
	Ref string `json:"ref"`
	HoldersAndWaiters
	// CoveredBy has the first tree holds on references above this one.
	CoveredBy []NamedHold `json:"covered_by"`
	// WaitingAbove has the first requests for trees above this reference, without their blockers.
	WaitingAbove []NamedWait `json:"waiting_above,omitzero"`
	// Limit is the lowest of the holders' limits. It is absent if none has one.
	Limit uint32 `json:"limit,omitzero"`
	// BuildNumber is the highest that was granted since the last reset.
	BuildNumber uint64 `json:"build_number,omitzero"`
	// Freezes are the first on the reference and above it.
	Freezes []Freeze `json:"freezes,omitzero"`
}

// LockList is a page of GET /v1/locks, sorted by reference.
type LockList struct {
	Locks []LockState `json:"locks"`
	Index uint64      `json:"index"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}
