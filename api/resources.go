package api

import "time"

// Labels describe a resource. All who may read its reference see them.
type Labels map[string]string

// ResourceSet is the body of POST /v1/resources/set, which adds a resource or replaces all its labels, and
// without Labels that of POST /v1/resources/remove. Both need the rule break.
type ResourceSet struct {
	Ref    string `json:"ref"`
	Labels Labels `json:"labels,omitzero"`
	// Merge keeps the stored labels that Labels does not name, except those in Unset.
	Merge bool     `json:"merge,omitzero"`
	Unset []string `json:"unset,omitzero"`
	// Expect makes the resource overdue after that long without a success. Zero removes that, and nil leaves it.
	Expect *Duration `json:"expect,omitzero"`
}

// ResourceChanged is the answer to ResourceSet.
type ResourceChanged struct {
	// Changed is false if the resource was as wanted already.
	Changed bool `json:"changed"`
}

// Use says whether a job could get a resource.
type Use string

// A resource is out of service under a freeze, a tree lock, a kept hold, or a persistent hold that has no end or
// went first.
const (
	Free         Use = "free"
	InUse        Use = "in_use"
	OutOfService Use = "out_of_service"
)

// Resource is a reference that selectors can find.
type Resource struct {
	Ref    string `json:"ref"`
	Labels Labels `json:"labels"`
	State  Use    `json:"state"`
	// Holders are the first holds on it and on the trees above it.
	Holders []NamedHold `json:"holders"`
	// Freezes are the first on it and above it.
	Freezes []Freeze `json:"freezes,omitzero"`
	// May is the caller's strongest right on it: read, lock or break.
	May string `json:"may,omitzero"`
	TrackRecord
}

// TrackRecord says how the jobs on a resource have ended (rule 29).
type TrackRecord struct {
	// SucceededAt is the end of the last success, if there was one.
	SucceededAt time.Time `json:"succeeded_at,omitzero"`
	// Failures counts the failures since then, and LastFailure is the text of the last. Failing says that they are
	// three or more.
	Failures    uint32 `json:"failures,omitzero"`
	LastFailure string `json:"last_failure,omitzero"`
	Failing     bool   `json:"failing,omitzero"`
	// CancelledAt is the end of the last job, if that was neither a success nor a failure. Cancellation is the text of
	// its release. Both need level 6.
	CancelledAt  time.Time `json:"cancelled_at,omitzero"`
	Cancellation string    `json:"cancellation,omitzero"`
	// Expect is the longest time that may pass without a success. It is over at DueAt, and the resource is then
	// Overdue.
	Expect  Duration  `json:"expect,omitzero"`
	DueAt   time.Time `json:"due_at,omitzero"`
	Overdue bool      `json:"overdue,omitzero"`
}

// UseCounts count resources by their state.
type UseCounts struct {
	Free         int `json:"free"`
	InUse        int `json:"in_use"`
	OutOfService int `json:"out_of_service"`
}

// ResourceList is a page of GET /v1/resources, sorted by reference.
type ResourceList struct {
	Resources []Resource `json:"resources"`
	// Counts are those of all pages, and of all states. Only the first page has them and the queue.
	Counts UseCounts `json:"counts,omitzero"`
	// Waiters are the first requests for any of the resources, each once, without their blockers. WaiterCount
	// counts up to MaxListed.
	Waiters     []NamedWait `json:"waiters,omitzero"`
	WaiterCount int         `json:"waiter_count,omitzero"`
	// OwnWaiters are the first of those counted that are the caller's, and ask for a persistent hold.
	OwnWaiters []NamedWait `json:"own_waiters,omitzero"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}

// Selecting returns the acquire of one entry of Refs as one that selects below it, unless where is nil.
func (a LockAcquire) Selecting(where []string) LockAcquire {
	if where != nil && len(a.Refs) == 1 {
		a.Ref, a.Mode, a.Scope, a.Refs = a.Refs[0].Ref, a.Refs[0].Mode, a.Refs[0].Scope, nil
	}
	a.Where = where
	return a
}
