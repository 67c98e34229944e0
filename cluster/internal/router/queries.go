package router

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
)

// queryPatience is how long queries wait at most for those before them to be answered.
const queryPatience = 3 * time.Millisecond

// A Query is a read that may share a message with others.
type Query struct {
	Request replica.ReadRequest
	// Done receives Nth and the response, once. It must not block. The errors are those of Retry.
	Done func(nth int, response replica.ReadResponse, err error)
	Nth  int
	// Context is done when the caller no longer waits. Done is called nevertheless.
	Context context.Context
}

// Submit has the leader run the queries linearizably. It does not wait.
func (r *Router) Submit(queries ...Query) {
	refused, err := r.queries.add(queries...)
	for _, q := range refused {
		q.Done(q.Nth, replica.ReadResponse{}, err)
	}
}

// sendQueries asks for the queries together. Those that the leader leaves out then go one by one.
func (r *Router) sendQueries(queries []Query) {
	queries = slices.DeleteFunc(queries, func(q Query) bool {
		err := q.Context.Err()
		if err != nil {
			q.Done(q.Nth, replica.ReadResponse{}, fmt.Errorf("%w: %w", env.ErrNoLeader, err))
		}
		return err != nil
	})
	if len(queries) == 1 {
		r.sendQuery(queries[0])
		return
	}
	var responses []replica.ReadResponse
	var err error
	if len(queries) > 0 {
		requests := make([]replica.ReadRequest, len(queries))
		for i := range queries {
			requests[i] = queries[i].Request
		}
		if responses, err = readAll.Ask(r.env.Running, r, requests); err != nil && r.env.Running.Err() != nil {
			err = fmt.Errorf("%w: %v", env.ErrShuttingDown, err)
		}
	}
	var alone sync.WaitGroup
	defer alone.Wait()
	for i, q := range queries {
		switch {
		case err != nil:
			q.Done(q.Nth, replica.ReadResponse{}, err)
		case i < len(responses):
			q.Done(q.Nth, responses[i], nil)
		default:
			alone.Go(func() { r.sendQuery(q) })
		}
	}
}

func (r *Router) sendQuery(q Query) {
	response, err := Read.Ask(q.Context, r, q.Request)
	q.Done(q.Nth, response, err)
}
