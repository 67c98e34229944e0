package api

// NamedHold is a hold with its name: either Key or Ref.
type NamedHold struct {
	Key string `json:"key,omitzero"`
	Ref string `json:"ref,omitzero"`
	Hold
}

// RunRequest is the request with which a run waits: for Key or for Refs, perhaps with a Limit.
type RunRequest struct {
	Key     string     `json:"key,omitzero"`
	Limit   uint32     `json:"limit,omitzero"`
	Refs    []LockWant `json:"refs,omitzero"`
	Session string     `json:"session"`
	// Position is the place in the queue, from 1. With several names it is the worst place.
	Position uint32 `json:"position"`
	WaitMS   int64  `json:"wait_ms"`
	WaitedMS int64  `json:"waited_ms"`
	Blockers
	// EndedHolds are the first holds in its way that have ended, and still keep their name blocked. They belong
	// to no run, so BlockedBy omits them.
	EndedHolds []NamedHold `json:"ended_holds,omitzero"`

	Reason string `json:"reason,omitzero"`
	Client Client `json:"client"`
	// Request, Parked, PromotedBy and Where are as in Wait.
	Request uint64 `json:"request,omitzero"`
	Attributes
	Parked     bool      `json:"parked,omitzero"`
	PromotedBy *BrokenBy `json:"promoted_by,omitzero"`
	Where      []string  `json:"where,omitzero"`
}

// RunState is one run: the answer to GET /v1/runs/{run_id}.
type RunState struct {
	User  string `json:"user,omitzero"`
	RunID string `json:"run_id"`
	// Holds is a page of the run's holds, keys before references, sorted by name.
	Holds []NamedHold `json:"holds"`
	// HoldCount counts all of them, hidden ones included.
	HoldCount int `json:"hold_count"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
	// Request is nil unless the run waits.
	Request *RunRequest `json:"request,omitzero"`
	// Duplicates are the requests that wait for another client of the run, oldest first (rule 32).
	Duplicates []RunRequest `json:"duplicates,omitzero"`
	// Hidden says that the run holds or wants names that the caller may not read. They are left out.
	Hidden bool `json:"hidden,omitzero"`
}

// ReleasedCount is the answer to DELETE of a run or a session.
type ReleasedCount struct {
	// Released is the number of holds released.
	Released uint32 `json:"released"`
}
