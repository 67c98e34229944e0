package cluster

import (
	"context"
	"time"

	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/fsm"
	"lockd/gate"
)

// A Query is a read that this node can answer without Config.Reader, and so without encoding it.
type Query interface {
	// Encode returns the query as the Config.Reader of another node takes it.
	Encode() []byte
	// Answer returns what Config.Reader would return for the encoded query.
	Answer(view *gate.View, index uint64, lease func(gate.SessionID) (time.Duration, bool)) []byte
}

// Read returns what Config.Reader makes of the query, and the index of the table's
// version that it read. That version has everything that was answered anywhere in
// the cluster before the call. The leader serves the read, whichever node is asked.
// The caller owns the answer, which is nil if the Reader has panicked: the node logs that and goes on.
// Errors: ErrNoLeader, ErrOverloaded, ErrShuttingDown,
// and the context's together with ErrNoLeader.
func (n *Node) Read(ctx context.Context, query []byte) (answer []byte, index uint64, err error) {
	if !n.calls.Add() {
		return nil, 0, ErrShuttingDown
	}
	defer n.calls.Done()
	response, err := router.Read.Ask(ctx, n.router, replica.ReadRequest{Encoded: query})
	return response.Answer, response.Index, err
}

// SubmitQueries is Read for queries that are encoded only if another node leads. Queries that are made at the same
// time go to the leader together. They must not change afterwards, even if ctx is done.
//
// It does not wait: it calls done once for each, with its place in queries, in any order, and possibly before it
// returns. done must not block, and may be called from several goroutines at a time.
func (n *Node) SubmitQueries(ctx context.Context, queries []Query,
	done func(nth int, answer []byte, index uint64, err error),
) {
	if !n.calls.Add() {
		for i := range queries {
			done(i, nil, 0, ErrShuttingDown)
		}
		return
	}
	defer n.calls.Done()
	finish := func(nth int, r replica.ReadResponse, err error) { done(nth, r.Answer, r.Index, err) }
	all := make([]router.Query, len(queries))
	for i, q := range queries {
		all[i] = router.Query{Request: replica.ReadRequest{Query: q}, Done: finish, Nth: i, Context: ctx}
	}
	n.router.Submit(all...)
}

// QueryStale answers from this node's own version of the table, without asking the leader. age bounds how long
// ago that version was the cluster's latest. The call returns ErrNoLeader if the version may be arbitrarily old.
func (n *Node) QueryStale(ctx context.Context, q Query) (answer []byte, index uint64, age time.Duration, err error) {
	at := n.router.CurrentAt()
	if at.IsZero() {
		return nil, 0, 0, ErrNoLeader
	}
	response, err := n.replica.Read(ctx, replica.ReadRequest{Query: q}, nil)
	if err != nil {
		return nil, 0, 0, err
	}
	return response.Answer, response.Index, max(0, n.env.Clock().Sub(at)), nil
}

// Stale returns this node's own version of the table and its index, without asking
// the leader. age bounds how long ago that version was the cluster's latest. known is false
// until this node has caught up once since it started: the version may then be arbitrarily old.
func (n *Node) Stale() (view *gate.View, index uint64, age time.Duration, known bool) {
	at := n.router.CurrentAt()
	if view, index = n.replica.View(); at.IsZero() {
		return view, index, 0, false
	}
	return view, index, max(0, n.env.Clock().Sub(at)), true
}

// CatchUp returns when this node has applied everything that was answered anywhere in the cluster
// before the call. The errors are those of Read.
func (n *Node) CatchUp(ctx context.Context) error {
	if !n.calls.Add() {
		return ErrShuttingDown
	}
	defer n.calls.Done()
	return n.router.CatchUp(ctx)
}

// Backup is one version of all that is replicated.
type Backup = fsm.State

// Backup returns a state with everything that was answered anywhere in the cluster before the call.
// Writing it delays no command. The errors are those of Read.
func (n *Node) Backup(ctx context.Context) (Backup, error) {
	if err := n.CatchUp(ctx); err != nil {
		return Backup{}, err
	}
	return n.replica.State(), nil
}
