package cluster

import (
	"context"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/proposer"
	"lockd/gate"
)

// Reply is the answer to a command.
type Reply struct {
	Result *gate.Result
	// Index is the log index at which the result holds.
	Index uint64
	// Late is set by Do if the result is Queued. It gets one Reply when the request
	// has ended, across changes of leader, unless Close is called or the context of
	// Do ends before. If the request waits on a session of its own, the node keeps
	// that session alive meanwhile.
	Late <-chan Reply
	// Err is set only in a late Reply, which then has no Result: ErrShuttingDown.
	// The request is still queued, and another node can resume it.
	Err error

	waiter *proposer.Waiter
}

// Close ends the wait for the late Reply. The request stays queued. Close may be called
// more than once, and on every Reply.
func (r *Reply) Close() {
	if r.waiter != nil {
		r.waiter.Close()
	}
}

// Do has the cluster apply cmd and returns its result. It returns an error if it
// has no result:
//
//   - ErrNoLeader, ErrOverloaded, ErrShuttingDown, ErrInvalid: cmd was not
//     applied and never will be;
//   - ErrOutcomeUnknown: cmd may have been applied, or may still be. Do also returns
//     it when the request is queued but this node cannot wait for its end.
//
// When the context ends early its error is wrapped too, together with one of these.
// Do repeats a command that was certainly not applied until no leader and no election
// have been seen for Timing.LeaderWait. If the answer is lost, it repeats the command if
// Session and Seq make that harmless, and otherwise looks for it in this node's log.
//
// If the result's code is Queued, the Reply has a Late channel. The caller must Close
// that Reply, or end ctx. The caller must not change cmd after the call.
func (n *Node) Do(ctx context.Context, cmd *gate.Command) (*Reply, error) {
	if !n.calls.Add() {
		return nil, ErrShuttingDown
	}
	defer n.calls.Done()
	a := n.proposer.Propose(ctx, ClientOf(ctx), cmd)
	if !a.IsQueued() {
		return newReply(a)
	}
	late := make(chan Reply, 1)
	reply, err := newQueuedReply(n.waiters, ClientOf(ctx), cmd, a, func(r Reply) { late <- r })
	if err == nil {
		reply.Late = late
		reply.waiter.Start(ctx, a.Waits)
	}
	return reply, err
}

// Submit is Do for many commands at once, which it sends to the leader together. It
// does not wait: it calls done once for each command, with the command's place in cmds
// and what Do would have returned, in any order, and possibly before Submit returns.
//
// If a reply's result is Queued, done is called once more for that command, with the
// late Reply, which may come before the first. Closing the first reply, or the end of
// ctx, prevents that call.
//
// done must not block, and may be called from several goroutines at a time. The caller
// must not change cmds, nor any command, after the call.
func (n *Node) Submit(ctx context.Context, cmds []*gate.Command, done func(nth int, reply *Reply, err error)) {
	if !n.calls.Add() {
		for i := range cmds {
			done(i, nil, ErrShuttingDown)
		}
		return
	}
	client := ClientOf(ctx)
	n.proposer.ProposeAll(ctx, client, cmds, func(nth int, a batcher.Result) {
		if !a.IsQueued() {
			reply, err := newReply(a)
			done(nth, reply, err)
			return
		}
		reply, err := newQueuedReply(n.waiters, client, cmds[nth], a, func(r Reply) { done(nth, &r, nil) })
		if done(nth, reply, err); err == nil {
			reply.waiter.Start(ctx, a.Waits)
		}
	}, n.calls.Done)
}

func newReply(a batcher.Result) (*Reply, error) {
	if a.Err != nil {
		return nil, a.Err
	}
	return &Reply{Result: a.Result, Index: a.Index}, nil
}

// newQueuedReply returns a reply with a waiter, which the caller must start.
func newQueuedReply(waiters *proposer.Waiters, client string, cmd *gate.Command, a batcher.Result, late func(Reply),
) (*Reply, error) {
	w, err := waiters.Add(client, cmd, a, func(final batcher.Result) {
		late(Reply{Result: final.Result, Index: final.Index, Err: final.Err})
	})
	if err != nil {
		return nil, err
	}
	return &Reply{Result: a.Result, Index: a.Index, waiter: w}, nil
}

// RenewalPause returns how often a node renews the private session of a request that waits with that TTL.
// Each renewal costs as much as a keepalive, so the caller of Do must limit such requests.
func RenewalPause(ttl time.Duration) time.Duration { return proposer.RenewalPause(ttl) }

// Lease is what a keepalive found: whether the session lives, and how much of its TTL is left.
type Lease = leader.Lease

// Keepalive renews the caller's sessions and returns one lease for each id, in order. Any node
// can be asked. A lease is alive only if the leader confirmed, after the keepalive
// arrived, that it still leads, and if it has not proposed the session's expiry.
// Errors: ErrNoLeader, ErrOverloaded, ErrShuttingDown, and the context's. After an
// error the sessions may or may not have been renewed.
func (n *Node) Keepalive(ctx context.Context, caller gate.Caller, ids []gate.SessionID) ([]Lease, error) {
	if !n.calls.Add() {
		return nil, ErrShuttingDown
	}
	defer n.calls.Done()
	renewals := make([]leader.Renewal, len(ids))
	for i, id := range ids {
		renewals[i] = leader.Renewal{ID: id, Caller: caller}
	}
	return n.router.Keepalive(ctx, renewals)
}

type clientKey struct{}

// WithClient returns a context for the commands of one client: a user or an address. Clients take
// turns when many commands wait. Those without a name count as one client.
func WithClient(ctx context.Context, client string) context.Context {
	return context.WithValue(ctx, clientKey{}, client)
}

// ClientOf returns the client that WithClient added, else "".
func ClientOf(ctx context.Context) string {
	client, _ := ctx.Value(clientKey{}).(string)
	return client
}
