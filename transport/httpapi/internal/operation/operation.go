package operation

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/readmodel"
)

// Operation is a decoded request: exactly one of a command, a query, a keepalive and a local answer.
type Operation struct {
	Client *admission.Client

	// Command is about names of this Kind. An HTTP response to an acquire that waits is held back
	// for at most Poll. Polls says that the caller has chosen that time, and so expects a 202.
	Command *gate.Command
	Kind    gate.Kind
	Poll    time.Duration
	Polls   bool
	// HasNewRun says that the node has made the run id of an acquire, so that the caller cannot repeat it.
	HasNewRun bool

	// Query is answered by the leader, or from this node's own version of the table if Stale.
	Query *readmodel.Query
	Stale bool

	Keepalive *Keepalive
	// Local makes a response that needs no leader.
	Local func(context.Context) Response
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
		return int(max(1, time.Minute/cluster.RenewalPause(cmp.Or(acquire.WaitTTL, acquire.TTL))))
	}
	return 0
}

// Receipt returns the command to apply before the caller is told that its request was removed, or nil. The
// table remembers a removal until the caller has it, because the caller may be between two polls.
func (op *Operation) Receipt(r *gate.Result) *gate.Command {
	if !r.Removed || r.Request == 0 {
		return nil
	}
	receipt, acquire := *op.Command, *op.Command.Op.(*gate.Acquire)
	acquire.Resume, receipt.Op = r.Request, &acquire
	return &receipt
}

// Node has the methods of *cluster.Node that an Executor needs.
type Node interface {
	Do(ctx context.Context, cmd *gate.Command) (*cluster.Reply, error)
	SubmitQueries(ctx context.Context, queries []cluster.Query, done func(nth int, answer []byte, index uint64, err error))
	QueryStale(ctx context.Context, q cluster.Query) (answer []byte, index uint64, age time.Duration, err error)
	Keepalive(ctx context.Context, caller gate.Caller, ids []gate.SessionID) ([]cluster.Lease, error)
	Stale() (view *gate.View, index uint64, age time.Duration, known bool)
}

// An Executor carries out operations. It is safe for concurrent use.
type Executor struct {
	node   Node
	limits *admission.Limits
	clock  func() time.Time
}

// NewExecutor returns an Executor for node, whose cluster.Config.Reader must come from NewReader.
func NewExecutor(node Node, limits *admission.Limits, clock func() time.Time) *Executor {
	return &Executor{node: node, limits: limits, clock: clock}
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

// Sessions returns how many sessions the node's own version of the table has.
func (e *Executor) Sessions() int {
	view, _, _, _ := e.node.Stale()
	return view.Size().Sessions
}

// Reserve returns the reservation that takes the place of op, which opens a session. It returns op itself if the
// lock table might refuse the session, or this node does not know how recent its table is.
func (e *Executor) Reserve(op Operation) Operation {
	open := op.Command.Op.(*gate.OpenSession)
	view, _, _, known := e.node.Stale()
	if id, ok := view.Counters().Reserve(open.Nonce); ok && known {
		opened := sessionOpened(id, open.TTL, open.LockDelay)
		opened.Reserved = true
		response := Response{Status: http.StatusCreated, Body: opened}
		return Operation{Client: op.Client, Local: func(context.Context) Response { return response }}
	}
	return op
}

// Answer carries out all but a command. The node bounds the time. For a keepalive, Answer also
// returns the leases.
func (e *Executor) Answer(ctx context.Context, op *Operation) (Response, []cluster.Lease) {
	if op.Local != nil {
		return op.Local(ctx), nil
	}
	if op.Keepalive != nil {
		return e.keepAlive(ctx, op.Client, op.Keepalive)
	}
	return e.read(ctx, op), nil
}
