package api

import "time"

// SessionOpen is the body of POST /v1/sessions.
type SessionOpen struct {
	TTL       Duration `json:"ttl"`
	LockDelay Duration `json:"lock_delay,omitzero"`
	Client    *Client  `json:"client,omitzero"`
	// Reserve allows the node to only reserve an id, which needs no log entry.
	Reserve bool `json:"reserve,omitzero"`
}

// SessionOpened is the 201 answer to SessionOpen.
type SessionOpened struct {
	ID          string `json:"id"`
	TTLMS       int64  `json:"ttl_ms"`
	LockDelayMS int64  `json:"lock_delay_ms"`
	ExpiresInMS int64  `json:"expires_in_ms"`
	// Reserved says that the session is not open yet. An acquire with Open opens it.
	Reserved bool `json:"reserved,omitzero"`
}

// SessionKept is the 200 answer to POST /v1/sessions/{id}/keepalive.
type SessionKept struct {
	ID          string `json:"id"`
	TTLMS       int64  `json:"ttl_ms"`
	ExpiresInMS int64  `json:"expires_in_ms"`
	// Lost is how many holds of the session were broken or moved to another session so far.
	Lost uint64 `json:"lost"`
	// VotersVersion is the present Voters.Version, or empty if the node does not know it.
	VotersVersion string `json:"voters_version,omitzero"`
}

// KeepAlive is the body of POST /v1/sessions/keepalive.
type KeepAlive struct {
	IDs []string `json:"ids"`
}

// Alive is one session that a KeepAlive has renewed.
type Alive struct {
	ID          string `json:"id"`
	ExpiresInMS int64  `json:"expires_in_ms"`
	// Lost is how many holds of the session were broken or moved to another session so far.
	Lost uint64 `json:"lost"`
}

// KeptAlive is the 200 answer to KeepAlive.
type KeptAlive struct {
	Alive []Alive  `json:"alive"`
	Gone  []string `json:"gone"`
	// VotersVersion is as in SessionKept.
	VotersVersion string `json:"voters_version,omitzero"`
}

// SessionState is one session: the answer to GET /v1/sessions/{id}.
type SessionState struct {
	ID          string `json:"id"`
	User        string `json:"user,omitzero"`
	TTLMS       int64  `json:"ttl_ms"`
	LockDelayMS int64  `json:"lock_delay_ms"`
	// ExpiresInMS is absent if the leader did not answer.
	ExpiresInMS *int64 `json:"expires_in_ms,omitzero"`
	// Private says that an acquire with a ttl opened the session.
	Private  bool      `json:"private"`
	OpenedAt time.Time `json:"opened_at"`
	Holds    int       `json:"holds"`
	Requests int       `json:"requests"`
	// Lost is how many holds of the session were broken or moved to another session so far.
	Lost   uint64 `json:"lost"`
	Client Client `json:"client"`
}

// SessionList is a page of GET /v1/sessions, in the order of their ids, which is nearly that of opening.
type SessionList struct {
	Sessions []SessionState `json:"sessions"`
	Index    uint64         `json:"index"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}
