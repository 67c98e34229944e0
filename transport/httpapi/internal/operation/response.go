package operation

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/internal/cilog"
)

// RetryAfter is how long a client should wait after a response with 429 or 503.
const RetryAfter = time.Second

// Response is what an operation is answered with, over HTTP or over a stream.
type Response struct {
	Status int
	// Body becomes JSON. A jsontext.Value is JSON already.
	Body any
	// Index is the log index at which the response is true. With index 0 it is true at any index.
	Index uint64
	// StalenessMS is how old the response may be; nil unless the request allowed a stale one.
	StalenessMS *int64
}

// Refusal returns the response that carries p.
func Refusal(p *api.Problem) (a Response) {
	a.refuse(p)
	return a
}

// refuse makes a carry p. The detail of p may repeat the text of other users, and becomes the message of an
// exception that a CI job prints. So refuse escapes the detail, but no other field.
func (a *Response) refuse(p *api.Problem) {
	if detail := cilog.Escape(p.Detail); detail != p.Detail {
		p = new(*p)
		p.Detail = detail
	}
	a.Status, a.Body = p.Status, p
}

// MarshalOptions replace text that is not UTF-8, which an error message may contain, and sort labels.
var MarshalOptions = json.JoinOptions(jsontext.AllowInvalidUTF8(true), json.Deterministic(true))

// Marshal returns the JSON of a body.
func Marshal(body any) []byte {
	b, err := json.Marshal(body, MarshalOptions)
	if err != nil {
		panic("httpapi: an answer does not encode: " + err.Error())
	}
	return b
}

// HighestIndex is the highest log index that this node has put into a response. Responses
// that are true at any index, such as refused bodies, get it. It is safe for concurrent use.
type HighestIndex struct{ index atomic.Uint64 }

// AtLeast records index and returns it, or the highest index if it is 0.
func (h *HighestIndex) AtLeast(index uint64) uint64 {
	for {
		highest := h.index.Load()
		if index == 0 {
			return highest
		}
		if index <= highest || h.index.CompareAndSwap(highest, index) {
			return index
		}
	}
}
