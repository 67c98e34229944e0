package replica

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"lockd/cluster/internal/env"
	"lockd/gate"
)

// TTLLeft returns how much of a session's TTL is left. Only the leader knows that.
type TTLLeft = func(gate.SessionID) (time.Duration, bool)

// Query is described at cluster.Query.
type Query interface {
	Encode() []byte
	Answer(view *gate.View, index uint64, left TTLLeft) []byte
}

// ReadRequest is a Query, or its encoded form if Query is nil.
type ReadRequest struct {
	Query   Query
	Encoded []byte
}

// Encode returns the encoded form.
func (r ReadRequest) Encode() []byte {
	if r.Query != nil {
		return r.Query.Encode()
	}
	return r.Encoded
}

// ReadResponse is what a query made of the table at Index.
type ReadResponse struct {
	Answer []byte
	Index  uint64
}

// Read runs a query against the latest version of the table. That is linearizable only after the
// leader has confirmed its leadership: see leader.Term.Read. If too many queries run, Read returns
// ErrOverloaded while the node that asks still waits: that node would otherwise take the leader for lost.
func (r *Replica) Read(ctx context.Context, request ReadRequest, left TTLLeft) (ReadResponse, error) {
	responses, err := r.ReadAll(ctx, []ReadRequest{request}, left)
	if err != nil {
		return ReadResponse{}, err
	}
	return responses[0], nil
}

// ReadAll is Read for several queries. It leaves out the rest when the answers have reached MaxReadBytes, or
// have taken maxReadTime.
func (r *Replica) ReadAll(ctx context.Context, requests []ReadRequest, left TTLLeft) ([]ReadResponse, error) {
	if err := r.reading.AcquireWithin(ctx, "", 1, r.env.Timing.LeaderWait/2); err != nil {
		return nil, fmt.Errorf("%w: too many reads: %w", env.ErrOverloaded, err)
	}
	defer r.reading.Release("", 1)
	view, index := r.fsm.View()
	responses, began := make([]ReadResponse, 0, len(requests)), time.Now()
	for i, size := 0, 0; i < len(requests) && size < MaxReadBytes; i++ {
		answer := r.answer(requests[i], view, index, left)
		responses, size = append(responses, ReadResponse{answer, index}), size+len(answer)
		if time.Since(began) >= maxReadTime {
			break
		}
	}
	return responses, nil
}

// answer returns nil for a query that panics. The node goes on, because a query cannot damage the table.
func (r *Replica) answer(request ReadRequest, view *gate.View, index uint64, left TTLLeft) []byte {
	defer func() {
		if crash := recover(); crash != nil {
			r.env.Logger.Error("a query panicked", "panic", crash, "stack", string(debug.Stack()))
		}
	}()
	if request.Query != nil {
		return request.Query.Answer(view, index, left)
	}
	return r.config.Reader(view, index, left, request.Encoded)
}
