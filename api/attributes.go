package api

// Attributes are fields of a LockAcquire that come back, as they were sent, in its waiting request, its
// grants and its holds. They need level 2.
type Attributes struct {
	// Any makes the references a pool. The run gets that many of them, and the answer says which.
	Any uint32 `json:"any,omitzero"`
	// HoldFor ends a persistent hold that long after its grant. It cannot be combined with MinHold.
	HoldFor Duration `json:"hold_for,omitzero"`
}
