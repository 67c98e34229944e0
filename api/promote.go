package api

// Promote is the body of POST /v1/promote, which puts a waiting request ahead of all ordinary ones. Send
// either Key or Ref: any name for which the request waits.
type Promote struct {
	Name
	// Request is the number of the request.
	Request uint64 `json:"request"`
	Reason  string `json:"reason"`
	// Client says who promotes it.
	Client *Client `json:"client,omitzero"`
}

// PromotedAnswer is the 200 answer to Promote.
type PromotedAnswer struct {
	Result Result `json:"result"`
	RunID  string `json:"run_id"`
	// Position and Waiting are as in QueuedAnswer. The request may be granted in the same log entry.
	Position uint32 `json:"position"`
	Waiting  uint32 `json:"waiting"`
}
