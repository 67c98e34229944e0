package api

import "time"

// KeyAcquire is the body of POST /v1/keys/acquire.
type KeyAcquire struct {
	Key   string `json:"key"`
	RunID string `json:"run_id"`
	// Send Session, or TTL to open a session for this acquire alone. Wait needs one of
	// them. With neither, the acquire must ask for a persistent hold.
	Session string   `json:"session,omitzero"`
	TTL     Duration `json:"ttl,omitzero"`
	// Limit is the number of runs that may hold the key while this one does. Zero means 1, or
	// the limit with which the run holds it already.
	Limit uint32 `json:"limit,omitzero"`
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
	// First and KeepOnFailure are as in Attributes.
	First         bool     `json:"first,omitzero"`
	KeepOnFailure Duration `json:"keep_on_failure,omitzero"`
	// Open opens Session first, if that is only reserved. It needs Seq.
	Open *SessionOpen `json:"open,omitzero"`
	// OuterRunID and UntilSuccess are as in Attributes.
	OuterRunID   string `json:"outer_run_id,omitzero"`
	UntilSuccess bool   `json:"until_success,omitzero"`
}

// KeyAcquired is the 200 answer to KeyAcquire.
type KeyAcquired struct {
	Result Result `json:"result"`
	Key    string `json:"key"`
	RunID  string `json:"run_id"`
	Grant
	Session    string    `json:"session,omitzero"`
	Reentrant  bool      `json:"reentrant"`
	AcquiredAt time.Time `json:"acquired_at"`
	Limit      uint32    `json:"limit"`
	// Slot is the lowest number, from 0, that no other holder had.
	Slot uint32 `json:"slot"`
}

// KeyRelease is the body of POST /v1/keys/release.
type KeyRelease struct {
	Key   string `json:"key"`
	RunID string `json:"run_id"`
	// Token, if set, must be the token of the hold.
	Token   uint64 `json:"token,omitzero"`
	Session string `json:"session,omitzero"`
	Once
	Failed
	// Close also closes Session, unless that has other holds or requests.
	Close bool `json:"close,omitzero"`
	// Success claims that the work has succeeded (rule 29).
	Success bool `json:"success,omitzero"`
}

// KeyReleased is the 200 answer to KeyRelease.
type KeyReleased struct {
	Result Result `json:"result"`
	Key    string `json:"key"`
	RunID  string `json:"run_id"`
	// Token is absent if the run held nothing and only a waiting request was withdrawn.
	Token uint64 `json:"token,omitzero"`
	// Kept says that the run has a persistent hold in its place.
	Kept bool `json:"kept,omitzero"`
	// Verdict says what the cluster has recorded for the job. It is absent below level 7.
	Verdict Verdict `json:"verdict,omitzero"`
}

// KeyBreak is the body of POST /v1/keys/break. Session matters only for Once.
type KeyBreak struct {
	Key    string `json:"key"`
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

// BrokenAnswer is the 200 answer to KeyBreak and LockBreak.
type BrokenAnswer struct {
	Result Result `json:"result"`
	// RunID is the run that held it, or that waited.
	RunID string `json:"run_id"`
	// Token is 0 if a waiting request was removed.
	Token uint64 `json:"token"`
	// Kept says that the hold is kept as after a failure, once its job has let go (rule 24).
	Kept bool `json:"kept,omitzero"`
}

// KeyState is one key: the answer to GET /v1/keys/{key}.
type KeyState struct {
	Key string `json:"key"`
	// Occupied says whether the key has a holder, HolderRunID which run is the first.
	Occupied    bool   `json:"occupied"`
	HolderRunID string `json:"holder_run_id,omitzero"`
	HoldersAndWaiters
	// Limit is the lowest of the holders' limits, or 1.
	Limit uint32 `json:"limit"`
}

// KeyList is a page of GET /v1/keys, sorted by key.
type KeyList struct {
	Keys  []KeyState `json:"keys"`
	Index uint64     `json:"index"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}

// Check is the body of POST /v1/check, which asks whether a token still belongs to a hold. Send
// either Key or Ref.
type Check struct {
	Key   string `json:"key,omitzero"`
	Ref   string `json:"ref,omitzero"`
	Token uint64 `json:"token"`
}

// Checked is the 200 answer to Check. A stale token is refused as not_held.
type Checked struct {
	// Valid is always true.
	Valid bool `json:"valid"`
	// Current has the tokens of the first holds of the name. Valid counts for all.
	Current []uint64 `json:"current"`
	// Highest is the highest token ever granted in the cluster.
	Highest uint64 `json:"highest"`
}
