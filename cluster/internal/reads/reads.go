package reads

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/gate"
	"lockd/internal/limiter"
)

const (
	// MaxBatch bounds the queries of one message to the leader. The message, and its response, end with the
	// query or the answer that reaches MaxBatchBytes.
	MaxBatch      = 128
	MaxBatchBytes = 128 << 10
	// maxBatchTime is after how long the leader begins no more query of a message, so that costly queries do
	// not hold back the answers to cheap ones.
	maxBatchTime = 10 * time.Millisecond
)

// TTLLeft returns how much of a session's TTL is left. Only the leader knows that.
type TTLLeft = func(gate.SessionID) (time.Duration, bool)

// Query is described at cluster.Query.
type Query interface {
	Encode() []byte
	Answer(view *gate.View, index uint64, left TTLLeft) []byte
}

// Request is a Query, or its encoded form if Query is nil.
type Request struct {
	Query   Query
	Encoded []byte
}

// Encode returns the encoded form.
func (r Request) Encode() []byte {
	if r.Query != nil {
		return r.Query.Encode()
	}
	return r.Encoded
}

// Response is what a query made of the table at Index.
type Response struct {
	Answer []byte
	Index  uint64
}

// Reader runs queries. Any goroutine may call its methods.
type Reader struct {
	Freshness Freshness

	env     *env.Env
	replica *replica.Replica
	encoded func(view *gate.View, index uint64, left TTLLeft, query []byte) []byte
	// running leaves half of the processors for commands.
	running *limiter.Limiter
}

// New returns a Reader that passes encoded queries to the function encoded.
func New(e *env.Env, r *replica.Replica, encoded func(*gate.View, uint64, TTLLeft, []byte) []byte) *Reader {
	most := max(1, runtime.GOMAXPROCS(0)/2)
	return &Reader{
		env: e, replica: r, encoded: encoded, running: limiter.New(most, most),
		Freshness: Freshness{
			term: func() uint64 { return r.Votes.Term() },
			applied: func() (index, term uint64) {
				if t := r.LatestTerm(); t != nil {
					term = t.Number
				}
				return r.FSM.Applied(), term
			},
		},
	}
}

// Read runs a query against the latest version of the table. If too many run, it returns ErrOverloaded
// while the node that asks still waits: that node would otherwise take the leader for lost.
func (r *Reader) Read(ctx context.Context, request Request, left TTLLeft) (Response, error) {
	responses, err := r.ReadAll(ctx, []Request{request}, left)
	if err != nil {
		return Response{}, err
	}
	return responses[0], nil
}

// ReadAll is Read for several queries. It leaves out the rest when the answers have reached MaxBatchBytes, or
// have taken maxBatchTime.
func (r *Reader) ReadAll(ctx context.Context, requests []Request, left TTLLeft) ([]Response, error) {
	if err := r.running.AcquireWithin(ctx, "", 1, r.env.Timing.LeaderWait/2); err != nil {
		return nil, fmt.Errorf("%w: too many reads: %w", env.ErrOverloaded, err)
	}
	defer r.running.Release("", 1)
	view, index := r.replica.FSM.View()
	responses, began := make([]Response, 0, len(requests)), time.Now()
	for i, size := 0, 0; i < len(requests) && size < MaxBatchBytes; i++ {
		answer := r.answer(requests[i], view, index, left)
		responses, size = append(responses, Response{answer, index}), size+len(answer)
		if time.Since(began) >= maxBatchTime {
			break
		}
	}
	return responses, nil
}

// answer returns nil for a query that panics. The node goes on, because a query cannot damage the table.
func (r *Reader) answer(request Request, view *gate.View, index uint64, left TTLLeft) []byte {
	defer func() {
		if crash := recover(); crash != nil {
			r.env.Logger.Error("a query panicked", "panic", crash, "stack", string(debug.Stack()))
		}
	}()
	if request.Query != nil {
		return request.Query.Answer(view, index, left)
	}
	return r.encoded(view, index, left, request.Encoded)
}
