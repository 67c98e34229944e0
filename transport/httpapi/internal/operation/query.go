package operation

import (
	"context"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"net/http"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

func (e *Executor) limitOf(q *readmodel.Query) *admission.Limit {
	if q.IsList() {
		return e.limits.Lists
	}
	return e.limits.Reads
}

func (e *Executor) read(ctx context.Context, op *Operation) Response {
	permit, p := e.limitOf(op.Query).Acquire(ctx, op.Client, 1)
	if p != nil {
		return Refusal(p)
	}
	q := query{op.Query, e.clock}
	if op.Stale {
		return e.readStale(ctx, q, permit)
	}
	// The permit counts until the node is done with the query, even if the client has gone.
	responses := make(chan Response, 1)
	alone := Queries{[]cluster.Query{q}, []admission.Permit{permit}}
	e.Submit(ctx, alone, func(_ int, a Response) { responses <- a })
	select {
	case a := <-responses:
		return a
	case <-ctx.Done():
		return responseOf(nil, 0, errors.Join(cluster.ErrNoLeader, ctx.Err()))
	}
}

func (e *Executor) readStale(ctx context.Context, q query, permit admission.Permit) Response {
	var answer []byte
	defer func() { permit.ReleasePage(len(answer)) }()
	answer, index, age, err := e.node.QueryStale(ctx, q)
	if errors.Is(err, cluster.ErrNoLeader) {
		return Refusal(problem.NotCaughtUp())
	}
	a := responseOf(answer, index, err)
	if _, refused := a.Body.(*api.Problem); !refused {
		a.StalenessMS = new(max(0, age.Milliseconds()))
	}
	return refuseStale(q.query, a)
}

// responseOf returns the response for what query.Answer has returned.
func responseOf(answer []byte, index uint64, err error) Response {
	switch {
	case err != nil:
		return Refusal(NodeProblem(err, nil))
	case len(answer) > 2:
		return Response{Status: int(binary.BigEndian.Uint16(answer)), Body: jsontext.Value(answer[2:]), Index: index}
	}
	return Refusal(api.NewProblem(api.CodeNotFound,
		"the leader runs an older version, which does not know this read; upgrade it, or ask with consistency=stale"))
}

// Queries collects linearizable queries that go to the node together, and need no goroutine. One
// goroutine uses it. The zero value is empty.
type Queries struct {
	queries []cluster.Query
	permits []admission.Permit
}

// TryAdd adds op to batch if it is a linearizable query that need not wait for its client's limits. Otherwise
// it returns false, and op is for Answer. The caller must Submit the batch.
func (e *Executor) TryAdd(batch *Queries, op *Operation) bool {
	if op.Query == nil || op.Stale {
		return false
	}
	permit, isFree := e.limitOf(op.Query).TryAcquire(op.Client)
	if isFree {
		batch.queries, batch.permits = append(batch.queries, query{op.Query, e.clock}), append(batch.permits, permit)
	}
	return isFree
}

// Submit does not wait: it calls done once for each query, with its place in batch. done must not block.
func (e *Executor) Submit(ctx context.Context, batch Queries, done func(nth int, a Response)) {
	if len(batch.queries) == 0 {
		return
	}
	e.node.SubmitQueries(ctx, batch.queries, func(nth int, answer []byte, index uint64, err error) {
		batch.permits[nth].ReleasePage(len(answer))
		done(nth, refuseStale(batch.queries[nth].(query).query, responseOf(answer, index, err)))
	})
}

// query is a cluster.Query. Nodes of different versions exchange what Encode and Answer return.
type query struct {
	query *readmodel.Query
	clock func() time.Time
}

// Encode returns the JSON of the query.
func (q query) Encode() []byte { return Marshal(q.query) }

// Answer returns the status of the response in two bytes, and then its JSON. It returns nothing if
// this build does not know the query.
func (q query) Answer(view *gate.View, index uint64, lease readmodel.Lease) []byte {
	body, status := readmodel.Answer(q.query, view, index, lease, q.clock()), http.StatusOK
	switch body := body.(type) {
	case nil:
		return nil
	case *api.Problem:
		status = body.Status
	}
	return append(binary.BigEndian.AppendUint16(nil, uint16(status)), Marshal(body)...)
}

// NewReader returns the function with which a node answers the encoded queries of other nodes.
func NewReader(clock func() time.Time) cluster.Reader {
	return func(view *gate.View, index uint64, lease readmodel.Lease, encoded []byte) []byte {
		var q readmodel.Query
		if err := api.Unmarshal(encoded, &q); err != nil {
			return nil
		}
		return query{&q, clock}.Answer(view, index, lease)
	}
}
