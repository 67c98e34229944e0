package router

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// Router knows who leads. Any goroutine may call its methods.
type Router struct {
	env        *env.Env
	replica    *replica.Replica
	leadership *leader.Leadership
	peers      *rpc.Client
	keepalives keepaliveCollector
	queries    collector
}

// New returns a Router, and has server run the Ops of other nodes while this node leads.
func New(e *env.Env, rep *replica.Replica, l *leader.Leadership, peers *rpc.Client, server *rpc.Server) *Router {
	r := &Router{env: e, replica: rep, leadership: l, peers: peers}
	r.keepalives.env, r.keepalives.peers = e, peers
	r.queries = collector{
		send: r.sendQueries, spawn: e.Spawn, patience: queryPatience,
		maxBatch: replica.MaxReads, maxPending: env.Unreserved(leader.MaxConfirmations),
	}
	for _, op := range ops {
		op.handle(r, server)
	}
	return r
}

// Leader says who leads, as seen from this node. It is zero if no leader is known.
type Leader struct {
	// Self is set if this node leads and is ready, else Peer names the leader.
	Self *leader.Term
	Peer raft.ServerID
	// Term is that of Peer.
	Term uint64
}

// IsKnown reports whether there is a leader to send requests to.
func (l Leader) IsKnown() bool { return l != Leader{} }

// Leader asks the detector and not raft, whose main loop may wait for the disk.
func (r *Router) Leader() Leader {
	state := r.replica.Contact()
	if t := r.leadership.Current(); t != nil && t.IsReady() && t.Number() >= state.Term {
		return Leader{Self: t}
	}
	if r.replica.IsFollowing(state) {
		return Leader{Peer: state.Member, Term: state.Term}
	}
	return Leader{}
}

// CurrentAt returns the latest time at which this node's table was the cluster's latest, zero if none
// is known.
func (r *Router) CurrentAt() time.Time {
	at := r.replica.CurrentAt()
	if t := r.Leader().Self; t != nil {
		if until := t.ConfirmedUntil(); until.After(at) {
			return until
		}
	}
	return at
}

// CatchUp returns when this node has applied everything that was answered anywhere in the cluster before the call.
// The errors are those of Retry.
func (r *Router) CatchUp(ctx context.Context) error {
	began := r.env.Clock()
	response, err := Read.Ask(ctx, r, replica.ReadRequest{})
	if err != nil {
		return err
	}
	// This node's disk may have to write the entry first, and then the one that tells it of the commit.
	disk, timing := r.replica.Disk(), &r.env.Timing
	wait := min(timing.LeaderWait+env.MostSyncs*disk.Sync, timing.LongestWait())
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if !chans.Await(ctx, r.replica.WaitApplied(response.Index)) {
		return fmt.Errorf("%w: this node is behind the leader: %w", env.ErrNoLeader, ctx.Err())
	}
	r.replica.WasCurrentAt(began)
	return nil
}

// An Op is one kind of request to the leader.
type Op[Req, Resp any] struct {
	rpc.Method[Req, Resp]
	// run does the work on the leader.
	run func(*leader.Term, context.Context, Req) (Resp, error)
	// serve replaces run for a request of another node, if it is set.
	serve func(*Router, *leader.Term, context.Context, Req) (Resp, error)
}

// Ask has the leader run a request that is safe to repeat and needs no disk. The errors are those of Retry.
func (o *Op[Req, Resp]) Ask(ctx context.Context, r *Router, request Req) (response Resp, err error) {
	err = r.Retry(ctx, r.LeaderDeadline, func(ctx context.Context, to Leader) (err error) {
		response, err = o.AskOnce(ctx, r, to, request)
		return err
	})
	return response, err
}

// Change is Ask for a request that goes into the log. unknown is the error of the last attempt that may
// have been applied although it failed, nil if there was none.
func (o *Op[Req, Resp]) Change(ctx context.Context, r *Router, request Req) (response Resp, unknown, err error) {
	err = r.Retry(ctx, r.AnswerDeadline, func(ctx context.Context, to Leader) (err error) {
		if response, err = o.AskOnce(ctx, r, to, request); errors.Is(err, env.ErrOutcomeUnknown) {
			unknown = err
		}
		return err
	})
	return response, unknown, err
}

// AskOnce makes one attempt.
func (o *Op[Req, Resp]) AskOnce(ctx context.Context, r *Router, to Leader, request Req) (none Resp, _ error) {
	switch {
	case to.Self != nil:
		return o.run(to.Self, ctx, request)
	case to.IsKnown():
		return o.Call(ctx, r.peers, to.Peer, request)
	}
	return none, env.ErrNotApplied
}

// handle has server run the requests of other nodes. They are not forwarded again.
func (o *Op[Req, Resp]) handle(r *Router, server *rpc.Server) {
	o.Handle(server, func(ctx context.Context, request Req) (none Resp, _ error) {
		switch t := r.Leader().Self; {
		case t == nil:
			return none, env.ErrNotApplied
		case o.serve != nil:
			return o.serve(r, t, ctx, request)
		default:
			return o.run(t, ctx, request)
		}
	})
}

// Retry calls attempt, which must be safe to repeat, until it succeeds or deadline has passed. It returns
// ErrOverloaded, ErrInvalid and ErrTransferFailed at once. After any other error it waits for a change of
// leader, or for a short pause, and in the end returns ErrNoLeader or ErrShuttingDown.
func (r *Router) Retry(ctx context.Context, deadline Deadline, attempt func(context.Context, Leader) error) error {
	limited, cancel := deadline.Limit(ctx)
	defer cancel()
	for {
		changed := r.replica.LeaderChanged()
		err := env.ErrNotApplied
		if to := r.Leader(); to.IsKnown() {
			err = attempt(limited, to)
		}
		if err == nil || errors.Is(err, env.ErrOverloaded) || errors.Is(err, env.ErrInvalid) ||
			errors.Is(err, env.ErrTransferFailed) {
			return err
		}
		if stopped := r.env.Pause(limited, changed); stopped != nil {
			if ctx.Err() != nil {
				return fmt.Errorf("%w: %w", env.ErrNoLeader, ctx.Err())
			}
			if errors.Is(stopped, env.ErrShuttingDown) {
				return stopped
			}
			return fmt.Errorf("%w: %w", env.ErrNoLeader, err)
		}
	}
}
