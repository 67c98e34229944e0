package reads

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/errs"
	"lockd/cluster/internal/replica"
	"lockd/gate"
	"lockd/internal/limiter"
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
	if err := r.running.AcquireWithin(ctx, "", 1, r.env.Timing.LeaderWait/2); err != nil {
		return Response{}, fmt.Errorf("%w: too many reads: %w", errs.ErrOverloaded, err)
	}
	defer r.running.Release("", 1)
	view, index := r.replica.FSM.View()
	if request.Query != nil {
		return Response{request.Query.Answer(view, index, left), index}, nil
	}
	return Response{r.encoded(view, index, left, request.Encoded), index}, nil
}
