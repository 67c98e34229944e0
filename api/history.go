package api

import "time"

// Name is either a Key or a Ref.
type Name struct {
	Key string `json:"key,omitzero"`
	Ref string `json:"ref,omitzero"`
}

// History is the answer to GET /v1/history: how the last grants of a name ended.
type History struct {
	// Name is the name that the request asked for. A reference is in canonical form.
	Name
	// Endings has at most eight entries, the newest first. It is empty if the cluster
	// remembers nothing of the name.
	Endings []Ending `json:"endings"`
}

// Ending is how one grant of a name ended. Its times are for display.
type Ending struct {
	User  string `json:"user,omitzero"`
	RunID string `json:"run_id"`
	Token uint64 `json:"token"`
	Mode  Mode   `json:"mode"`
	// Scope is absent for keys.
	Scope      Scope     `json:"scope,omitzero"`
	End        End       `json:"end"`
	AcquiredAt time.Time `json:"acquired_at"`
	EndedAt    time.Time `json:"ended_at"`
	HeldMS     int64     `json:"held_ms"`
	// Reason, Client and BuildNumber come from the acquire.
	Reason      string  `json:"reason,omitzero"`
	Client      *Client `json:"client,omitzero"`
	BuildNumber uint64  `json:"build_number,omitzero"`
	// By says who broke the hold, or with WasReleased who lifted it. It is nil otherwise.
	By *BrokenBy `json:"by,omitzero"`
	// Failure is absent unless the work under the hold has failed.
	Failure string `json:"failure,omitzero"`
	// Unfinished says that a released hold has claimed neither a success nor a failure (rule 29). It needs level 6,
	// and is absent once only the long history has the ending.
	Unfinished bool `json:"unfinished,omitzero"`
}

// BrokenBy is who broke a hold or promoted a request, and why.
type BrokenBy struct {
	// User and Address are as the node has seen them.
	User    string `json:"user,omitzero"`
	Address string `json:"address,omitzero"`
	Reason  string `json:"reason"`
	// Client is what the break said about its client, or the host that it came from.
	Client *Client `json:"client,omitzero"`
}

// Break is a hold that was broken. In a LossList it may also have expired.
type Break struct {
	Name
	Ending
	// Unblocked says that the hold had already ended, and the break has only cancelled its min-hold.
	Unblocked bool `json:"unblocked,omitzero"`
}

// BreakList is a page of GET /v1/breaks, the newest break first.
type BreakList struct {
	Breaks []Break `json:"breaks"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}

// LossList is a page of GET /v1/losses: the holds that expired or were broken, the newest first.
type LossList struct {
	Losses []Break `json:"losses"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}
