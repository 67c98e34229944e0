package api

// Attributes are fields of a LockAcquire that come back, as they were sent, in its waiting request, its
// grants and its holds.
type Attributes struct {
	// Any makes the references a pool. The run gets that many of them, and the answer says which.
	Any uint32 `json:"any,omitzero"`
	// HoldFor ends a persistent hold that long after its grant. It cannot be combined with MinHold.
	HoldFor Duration `json:"hold_for,omitzero"`
	// First puts the request ahead of all ordinary ones. It needs the rule break and a reason. The hold of
	// a request that was promoted has it, too.
	First bool `json:"first,omitzero"`
	// KeepOnFailure turns a hold into a persistent one for that long if it is released with a failure, or
	// its session expires.
	KeepOnFailure Duration `json:"keep_on_failure,omitzero"`
	// Through is a reference on which the request passes the freezes, tree locks, kept holds and its user's
	// bookings. That needs a reason, and the rule break except for the user's own tree locks and bookings.
	Through string `json:"through,omitzero"`
	// AlsoThrough are further references like Through, which it needs. It is a pointer so that Attributes can be
	// compared. In a hold, the two also contain what it has inherited.
	AlsoThrough *[]string `json:"also_through,omitzero"`
	// OuterRunID is the run of the same user for which this one does a part of the work. The request passes the
	// freezes that this run would pass, and goes ahead of the requests that wait for its holds.
	OuterRunID string `json:"outer_run_id,omitzero"`
	// UntilSuccess lets MinHold block the name only after a success. It needs MinHold, and a hold in a session.
	UntilSuccess bool `json:"until_success,omitzero"`
	// BuildNumber has the request refused as superseded if the reference was granted with a higher one. It is for one
	// exclusive reference, in a session.
	BuildNumber uint64 `json:"build_number,omitzero"`
}

// AllThrough returns Through and AlsoThrough as one list.
func (a Attributes) AllThrough() (refs []string) {
	if a.Through != "" {
		refs = append(refs, a.Through)
	}
	if a.AlsoThrough != nil {
		refs = append(refs, *a.AlsoThrough...)
	}
	return refs
}

// SetThrough undoes AllThrough.
func (a *Attributes) SetThrough(refs []string) {
	a.Through, a.AlsoThrough = "", nil
	if len(refs) > 0 {
		a.Through = refs[0]
	}
	if len(refs) > 1 {
		a.AlsoThrough = new(refs[1:])
	}
}

// Failed has the fields by which a release says that the work has failed.
type Failed struct {
	// Failure says why. The history and the next holder have it, as one line of at most MaxFailureBytes.
	Failure string `json:"failure,omitzero"`
	// NoKeep ends the holds in spite of their KeepOnFailure.
	NoKeep bool `json:"no_keep,omitzero"`
	// Unfinished says that the job was cancelled or never began, so that it counts neither as a success nor as a
	// failure in a row (rule 29). A Failure beside it has all its other effects.
	Unfinished bool `json:"unfinished,omitzero"`
}

// MaxFailureBytes bounds Failed.Failure.
const MaxFailureBytes = 256
