package api

import "encoding/json/jsontext"

// StreamRequest is one entry of a message that a client sends over GET /v1/stream: a request of
// the HTTP API, or the cancellation of one.
type StreamRequest struct {
	// ID is from 1 to 2^53-1. The client chooses it, and must not use the id of a request
	// that is not answered yet.
	ID uint64 `json:"id"`
	// Method is POST if absent. Path includes the query.
	Method string `json:"method,omitzero"`
	Path   string `json:"path,omitzero"`
	// Body is the body that the path takes.
	Body jsontext.Value `json:"body,omitzero"`
	// Cancel gives up the answer to the request with this ID if it waits for a lock. The
	// request stays queued.
	Cancel bool `json:"cancel,omitzero"`
}

// StreamMessage is one entry of a message that a node sends: an answer, or one of Hello, Leader
// and Lost.
type StreamMessage struct {
	// An answer has the ID of its request, the status and the body of the HTTP API, and the
	// log index at which they hold. After a Status of 202, another answer follows when the
	// wait is over.
	ID     uint64         `json:"id,omitzero"`
	Status int            `json:"status,omitzero"`
	Index  uint64         `json:"index,omitzero"`
	Body   jsontext.Value `json:"body,omitzero"`
	// RetryAfterMS comes with status 429 and 503, StalenessMS with stale reads.
	RetryAfterMS int64 `json:"retry_after_ms,omitzero"`
	StalenessMS  int64 `json:"staleness_ms,omitzero"`

	Hello  *StreamHello `json:"hello,omitzero"`
	Leader *Leader      `json:"leader,omitzero"`
	Lost   *StreamLoss  `json:"lost,omitzero"`
}

// StreamHello is the first entry that a node sends.
type StreamHello struct {
	Node            string `json:"node"`
	MaxInFlight     int    `json:"max_in_flight"`
	MaxWaiting      int    `json:"max_waiting"`
	MaxMessageBytes int    `json:"max_message_bytes"`
}

// StreamLoss reports that a session has ended, or that it has lost a hold because the hold was
// broken or moved to another session. It concerns sessions that were opened or kept alive over
// the stream.
type StreamLoss struct {
	Session string `json:"session"`
	// Ended is "expired" or "closed" if the session has ended.
	Ended string `json:"ended,omitzero"`
	// Lost is how many holds the session has lost so far, as in SessionKept.
	Lost uint64 `json:"lost,omitzero"`
	// Event is the change that took the hold.
	Event *Event `json:"event,omitzero"`
}
