package api

import "time"

// Timeline is a page of GET /v1/timeline: the long history of a name or a tree. It also contains the freezes and
// tree locks above it.
type Timeline struct {
	// Spans have ended, the last to end first.
	Spans []Span `json:"spans"`
	// Ongoing are the freezes, holds and waiting requests of this moment. Only the first page has them.
	// MoreOngoing says that some were left out.
	Ongoing     []Span `json:"ongoing,omitzero"`
	MoreOngoing bool   `json:"more_ongoing,omitzero"`
	// CompleteSince is the time after which no span of these names has ended without being kept. A later page may
	// report a later time.
	CompleteSince time.Time `json:"complete_since"`
	// Now is the clock of the node that answers.
	Now time.Time `json:"now"`
	// Next is the parameter after of the next page. It is absent on the last page. Others may be empty, too.
	Next string `json:"next,omitzero"`
}

// SpanKind says what took place during a Span.
type SpanKind string

const (
	// SpanJob is a hold in a session.
	SpanJob SpanKind = "job"
	// SpanHold is a persistent hold, such as a person's.
	SpanHold SpanKind = "hold"
	// SpanKept is a hold that has outlasted its job, or a window of MinHold that was broken.
	SpanKept SpanKind = "kept"
	// SpanWait is a request that still waits, or has left the queue without a grant.
	SpanWait SpanKind = "wait"
	// SpanFreeze is a freeze.
	SpanFreeze SpanKind = "freeze"
)

// Verdict says whether a job has done its work (rule 29).
type Verdict string

// Only the response to a release has VerdictNeither. A span has no verdict then.
const (
	VerdictSuccess Verdict = "success"
	VerdictFailure Verdict = "failure"
	VerdictNeither Verdict = "neither"
)

// Span is a time in which a name was held, waited for or frozen.
type Span struct {
	Name
	Kind SpanKind `json:"kind"`
	User string   `json:"user,omitzero"`
	// A freeze has FreezeID in place of RunID. Only a whole hold has a Token, not its part before a downgrade.
	RunID    string `json:"run_id,omitzero"`
	FreezeID string `json:"freeze_id,omitzero"`
	Token    uint64 `json:"token,omitzero"`
	Mode     Mode   `json:"mode"`
	// Scope is absent for keys.
	Scope  Scope   `json:"scope,omitzero"`
	Reason string  `json:"reason,omitzero"`
	Client *Client `json:"client,omitzero"`
	// BuildNumber is that of the acquire.
	BuildNumber uint64 `json:"build_number,omitzero"`
	// StartedAt is the grant of a hold, the arrival of a request, or the beginning of a freeze.
	StartedAt time.Time `json:"started_at"`
	// EndedAt and End are absent while the span goes on.
	EndedAt time.Time `json:"ended_at,omitzero"`
	// WaitedMS is how long a hold's request waited before StartedAt, or the length of a SpanWait. HeldMS is the
	// length of any other span.
	WaitedMS int64 `json:"waited_ms"`
	HeldMS   int64 `json:"held_ms"`
	// End is absent for a SpanWait. A freeze was released by a person, was replaced, or has expired.
	End     End     `json:"end,omitzero"`
	Verdict Verdict `json:"verdict,omitzero"`
	Failure string  `json:"failure,omitzero"`
	// By says who broke or lifted a hold, or removed a request or a freeze.
	By *BrokenBy `json:"by,omitzero"`
	// Unblocked is as in Break. An earlier span has the hold itself, which began at StartedAt.
	Unblocked bool `json:"unblocked,omitzero"`
}
