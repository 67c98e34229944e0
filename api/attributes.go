package api

// Attributes are fields of a LockAcquire that come back, as they were sent, in its waiting request, its
// grants and its holds. Any and HoldFor need level 2, the others level 3.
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
	// Through is a reference above the wanted ones. The request passes a persistent tree hold on it. That
	// needs a reason, and the rule break unless the hold is the user's own.
	Through string `json:"through,omitzero"`
}

// Failed has the fields by which a release says that the work has failed. They need level 3.
type Failed struct {
	// Failure says why, in at most MaxFailureBytes. The history and the next holder have it.
	Failure string `json:"failure,omitzero"`
	// NoKeep ends the holds in spite of their KeepOnFailure.
	NoKeep bool `json:"no_keep,omitzero"`
}

// MaxFailureBytes bounds Failed.Failure.
const MaxFailureBytes = 256
