package operation

import (
	"context"
	"encoding/binary"
	"errors"
	"net/http"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

// Operation is a decoded request: exactly one of a command, a query and a keepalive.
type Operation struct {
	Client *admission.Client

	// Command is about names of this Kind. An HTTP response to an acquire that waits is held back
	// for at most Poll.
	Command *gate.Command
	Kind    gate.Kind
	Poll    time.Duration

	// Query is answered by the leader, or from this node's own version of the table if Stale.
	Query *readmodel.Query
	Stale bool

	Keepalive *Keepalive
}

// MayWait reports whether op is an acquire that the lock table may queue.
func (op *Operation) MayWait() bool {
	if op.Command == nil {
		return false
	}
	acquire, ok := op.Command.Op.(*gate.Acquire)
	return ok && acquire.Wait > 0
}

// Renewals returns how often in a minute the node renews a session while op.Command waits.
func (op *Operation) Renewals() int {
	if acquire, ok := op.Command.Op.(*gate.Acquire); ok && acquire.Wait > 0 && acquire.TTL > 0 {
		return int(max(1, time.Minute/cluster.RenewalPause(acquire.TTL)))
	}
	return 0
}

// Node has the methods of *cluster.Node that an Executor needs.
type Node interface {
	Do(ctx context.Context, cmd *gate.Command) (*cluster.Reply, error)
	Read(ctx context.Context, query []byte) (answer []byte, index uint64, err error)
	ReadStale(ctx context.Context, query []byte) (answer []byte, index uint64, age time.Duration, err error)
	Keepalive(ctx context.Context, caller gate.Caller, ids []gate.SessionID) ([]cluster.Lease, error)
	Stale() (view *gate.View, index uint64, age time.Duration, known bool)
}

// An Executor carries out operations. It is safe for concurrent use.
type Executor struct {
	node    Node
	querier querier
	limits  *admission.Limits
	clock   func() time.Time
}

// NewExecutor returns an Executor for node, whose cluster.Config.Reader must come from NewReader.
func NewExecutor(node Node, limits *admission.Limits, clock func() time.Time) *Executor {
	e := &Executor{node: node, querier: encodingQuerier{node}, limits: limits, clock: clock}
	// A type that embeds the node has its method Query, too, but may override Read.
	if node, ok := node.(*cluster.Node); ok {
		e.querier = node
	}
	return e
}

// Do applies op.Command, whose reply Result describes. If the request is queued, the node keeps its
// session alive until ctx is done or the caller closes the reply.
func (e *Executor) Do(ctx context.Context, op *Operation) (*cluster.Reply, *api.Problem) {
	reply, err := e.node.Do(cluster.WithClient(ctx, op.Client.Account()), op.Command)
	if err != nil {
		return nil, NodeProblem(err, op.Command)
	}
	return reply, nil
}

// Answer carries out a query or a keepalive. The node bounds the time. For a keepalive, Answer also
// returns the leases.
func (e *Executor) Answer(ctx context.Context, op *Operation) (Response, []cluster.Lease) {
	if op.Keepalive != nil {
		return e.keepAlive(ctx, op.Client, op.Keepalive)
	}
	return e.read(ctx, op), nil
}

func (e *Executor) read(ctx context.Context, op *Operation) Response {
	limit := e.limits.Reads
	if op.Query.IsList() {
		limit = e.limits.Lists
	}
	permit, p := limit.Acquire(ctx, op.Client, 1)
	if p != nil {
		return Refusal(p)
	}
	var a Response
	var answer []byte
	defer func() { permit.ReleasePage(len(answer)) }()
	var err error
	if q := (query{op.Query, e.clock}); op.Stale {
		var age time.Duration
		answer, a.Index, age, err = e.querier.QueryStale(ctx, q)
		a.StalenessMS = new(max(0, age.Milliseconds()))
	} else {
		answer, a.Index, err = e.querier.Query(ctx, q)
	}
	switch {
	case op.Stale && errors.Is(err, cluster.ErrNoLeader):
		return Refusal(problem.NotCaughtUp())
	case err != nil:
		return Refusal(NodeProblem(err, nil))
	case len(answer) > 2:
		a.Status, a.Body = int(binary.BigEndian.Uint16(answer)), jsontext.Value(answer[2:])
		return a
	}
	return Refusal(api.NewProblem(api.CodeInternal,
		"the leader does not understand this read; let all nodes run the same version"))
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

// querier has the methods of *cluster.Node that take a query as it is.
type querier interface {
	Query(ctx context.Context, q cluster.Query) (answer []byte, index uint64, err error)
	QueryStale(ctx context.Context, q cluster.Query) (answer []byte, index uint64, age time.Duration, err error)
}

// encodingQuerier is the querier of any other Node.
type encodingQuerier struct{ node Node }

func (e encodingQuerier) Query(ctx context.Context, q cluster.Query) ([]byte, uint64, error) {
	return e.node.Read(ctx, q.Encode())
}

func (e encodingQuerier) QueryStale(ctx context.Context, q cluster.Query) ([]byte, uint64, time.Duration, error) {
	return e.node.ReadStale(ctx, q.Encode())
}
