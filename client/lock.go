package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/api"
	"lockd/internal/joblease"
	"lockd/internal/patience"
)

// Lock locks a reference, a path such as "reports/daily". The caller must release the
// returned guard.
//
// Lock waits until ctx is done, unless Wait or NoWait limit the waiting. When it fails,
// nothing stays locked or queued: the client releases in the background what the
// cluster may have granted. A call that waits loses its place in the queue when its
// session ends, and after 366 days; it then queues again.
//
// The error wraps the one of ctx, an *Error such as ErrOccupied or ErrDeadlock,
// ErrUnavailable or ErrClosed. A wrong option is an ErrInvalidRequest. If an operator takes
// the call out of the queue, it fails with ErrRemoved and does not queue again. After the deadline
// of ctx, it also wraps ErrOccupied if the call was waiting in the queue, or ErrUnavailable if no node
// had served it. With ErrOccupied, Problem.Conflicts is never empty, but a conflict may have no Holders,
// as when only its Freezes are in the way.
func (c *Client) Lock(ctx context.Context, ref string, opts ...Option) (*Guard, error) {
	return c.LockAll(ctx, []Ref{{Ref: ref}}, opts...)
}

// RLock is Lock with Shared: any number of readers, or one writer.
func (c *Client) RLock(ctx context.Context, ref string, opts ...Option) (*Guard, error) {
	return c.LockAll(ctx, []Ref{{Ref: ref, Mode: api.Shared}}, opts...)
}

// TryLock is Lock with NoWait. If another run holds the lock it fails with ErrOccupied,
// and the *Error says who holds it.
func (c *Client) TryLock(ctx context.Context, ref string, opts ...Option) (*Guard, error) {
	return c.LockAll(ctx, []Ref{{Ref: ref}}, append(opts[:len(opts):len(opts)], NoWait())...)
}

// LockAll locks all references at once or none, and holds none while it waits. It
// returns one guard for all. Shared and Tree apply to the references that have no Mode
// or Scope. With Any, it locks only some of the references.
func (c *Client) LockAll(ctx context.Context, refs []Ref, opts ...Option) (*Guard, error) {
	r := c.newRequest(opts)
	r.setRefs(refs)
	return c.acquire(ctx, r)
}

// AcquireKey locks a key, which is an opaque name that no tree lock covers.
// AcquireKey waits like Lock. It ignores Shared and Tree.
func (c *Client) AcquireKey(ctx context.Context, key string, opts ...Option) (*Guard, error) {
	r := c.newRequest(opts)
	r.isKey, r.key = true, key
	return c.acquire(ctx, r)
}

var (
	// errSessionOver says that an acquire failed because its session ended.
	errSessionOver = errors.New("the session ended")
	// errNotSent says that the session or the guard which an acquire had chosen ended before it was sent.
	errNotSent = errors.New("the request was not sent")
	// errDowngraded says that a grant was weakened before its guard was returned.
	errDowngraded = fmt.Errorf("%w by a downgrade", ErrTaken)
	// errOverdue says that a request was still queued after its wait.
	errOverdue = errors.New("the wait timed out")
)

// acquire checks a request and makes it within its time limit.
func (c *Client) acquire(ctx context.Context, r *lockRequest) (*Guard, error) {
	if err := r.validate(c.config.LockDelay); err != nil {
		return nil, fmt.Errorf("client: lock %v: %w", r, err)
	}
	c.dropContradictedLimit(r)
	limited, wasDone := ctx, ctx.Err() != nil
	if r.waitLimited && !patience.IsSet(ctx) { // lockctl has a limit of its own
		var stop func()
		limited, stop = c.withOutageLimit(ctx, r.wait)
		defer stop()
		r.overdue = time.Now().Add(r.wait + overdueTime)
	}
	guard, err := c.acquireUntilDecided(limited, r)
	if err == nil {
		guard.state.isDelivered.Store(true)
		return guard, nil
	}
	switch {
	case isTableRefusal(err), wasDone, patience.IsSet(ctx):
	case ctx.Err() != nil:
		err = pastDeadline(err)
	case context.Cause(limited) == ErrUnavailable:
		err = unavailable(err)
	}
	if !joblease.IsMarked(ctx) { // lockctl would describe them
		r.addMissingConflicts(err)
	}
	return nil, fmt.Errorf("client: lock %v: %w", r, err)
}

// acquireUntilDecided repeats an acquire until it is granted or refused.
func (c *Client) acquireUntilDecided(ctx context.Context, r *lockRequest) (*Guard, error) {
	began := time.Now()
	for attempts := 1; ; attempts++ {
		r.reserve = attempts == 1 && !r.latest // a reservation can fail, and then the call must start again
		wait := r.remainingWait(ctx, began)
		guard, err := c.acquireInSession(ctx, r, wait)
		switch {
		case err == nil:
			return guard, nil
		case c.ctx.Err() != nil:
			err = ErrClosed
		case errors.Is(err, ErrRemoved): // even if its session has ended meanwhile
		case r.canRepeat(err):
			if errors.Is(err, ErrOccupied) {
				c.warn("lockd: the request has reached the cluster's longest wait, and moves to the end of the queue",
					"names", r.String(), "wait", wait)
			}
			err = sleep(ctx, backoff(attempts))
		}
		if err != nil {
			return nil, err
		}
	}
}

// remainingWait returns the wait to ask the cluster for. If only ctx limits the waiting,
// it is longer than ctx lasts, so that ctx ends the call.
func (r *lockRequest) remainingWait(ctx context.Context, began time.Time) time.Duration {
	if r.waitLimited {
		return max(r.wait-time.Since(began), 0)
	}
	if deadline, ok := ctx.Deadline(); ok {
		return min(max(time.Until(deadline), 0)+requestTimeout, maxWait)
	}
	return maxWait
}

// canRepeat reports whether an acquire that failed with err can start again: because its
// session ended, or because it has reached a limit that the caller did not set.
func (r *lockRequest) canRepeat(err error) bool {
	if errors.Is(err, errNotSent) {
		return true
	}
	if r.latest {
		return false // it would supersede newer requests
	}
	if errors.Is(err, errSessionOver) {
		return true
	}
	if errors.Is(err, errDowngraded) {
		return true // it then takes effect after the downgrade
	}
	e, ok := errors.AsType[*Error](err)
	hasTimedOut := ok && e.Problem.Code == api.CodeOccupied && e.Problem.WaitedMS != nil && !e.Problem.Withdrawn
	return hasTimedOut && !r.waitLimited
}

// acquire makes one attempt of a call that is a user of s. Its guard takes its place as a user.
func (s *session) acquire(ctx context.Context, r *lockRequest, wait time.Duration) (*Guard, error) {
	guard, err := s.awaitGrant(ctx, r, wait)
	if err != nil {
		s.leave(r.run)
		return nil, err
	}
	if context.Cause(guard.Context()) != errDowngraded {
		return guard, nil
	}
	guard.cleanup.Stop()
	if finish := guard.state.beginRelease(context.WithoutCancel(ctx), report{kind: reportAbandoned}); finish != nil {
		go finish()
	}
	return nil, errDowngraded
}

func (s *session) awaitGrant(ctx context.Context, r *lockRequest, wait time.Duration) (*Guard, error) {
	pending, err := s.beginAcquire(ctx, r.holdNames())
	if err != nil {
		return nil, err
	}
	if context.Cause(s.ctx) == errIdle { // it was closed just before beginAcquire
		return nil, errNotSent
	}
	r.seq = 0
	granted, err := s.sendAcquire(ctx, r, wait)
	uncertain := err != nil && mayBeGranted(err)
	if errors.Is(err, errOverdue) {
		granted, err = s.sendAcquire(ctx, r, 0) // the answer to a try says who is in the way
	}
	uncertain = uncertain && err != nil
	if uncertain && r.seq != 0 {
		s.seqs.abandon(r.run, r.seq)
	}
	s.isAlive() // the answer may have waited in a buffer while this process was paused

	s.mu.Lock()
	var guard *Guard
	over := context.Cause(s.ctx)
	if err == nil && over == nil {
		s.opening.Store(nil)
		guard = s.newGuard(ctx, r, granted)
		if s.doubts != pending.doubts {
			s.requestReconcile() // the last comparison did not know of these holds
		}
		if slices.ContainsFunc(guard.state.holds, pending.wasDowngraded) {
			guard.state.cancel(errDowngraded)
		}
	}
	closeCleansUp := s.isOwn() && !r.reenters
	s.endAcquire(r, pending, uncertain && !closeCleansUp, wait > 0)
	s.mu.Unlock()
	if over == nil {
		return guard, err
	}
	mayRemain := errors.Is(over, ErrLeaseExpired) && (err == nil || uncertain)
	if mayRemain && !r.latest && !r.reenters {
		s.vacate(ctx, r)
	}
	return nil, errors.Join(errSessionOver, err)
}

// vacate takes back an acquire from a session that only the client has given up. The next attempt would otherwise wait
// for its own request or grant, until that session expires.
func (s *session) vacate(ctx context.Context, r *lockRequest) {
	ctx, stop := merge(ctx, s.c.ctx)
	defer stop()
	if s.isOwn() {
		_ = s.sendClose(ctx) // otherwise it expires
		return
	}
	var holds []*hold
	for _, n := range r.holdNames() {
		holds = append(holds, &hold{name: n, uncertain: true, outcome: unfinished, ownRun: r.ownRun})
	}
	_ = s.giveBack(afterClose(ctx), holds) // likewise
}

// mayBeGranted reports whether the cluster may have granted an acquire that failed with
// err, or may still do so.
func mayBeGranted(err error) bool {
	if e, ok := errors.AsType[*unansweredError](err); ok {
		return e.mayBeApplied
	}
	return !isTableRefusal(err) && !errors.Is(err, ErrInvalidRequest) && !errors.Is(err, ErrTooLarge)
}

// queueing says how long a command may wait in the queue. The zero value is for those that do not wait.
type queueing struct {
	wait time.Duration
	// overdue is when the client stops waiting, or zero. The cluster counts the wait from the arrival
	// of the request, and a new leader may start it again.
	overdue time.Time
	// report is when a node must say that the request is queued, shortly before the caller's deadline. It may be zero.
	report time.Time
}

// poll returns how long a node may hold back its answer from now on.
func (q queueing) poll() time.Duration {
	poll := lockPoll
	if !q.overdue.IsZero() {
		poll = min(max(time.Until(q.overdue), 0), poll)
	}
	if !q.report.IsZero() && time.Until(q.report) > minBackoff {
		poll = min(time.Until(q.report), poll)
	}
	return poll
}

func (s *session) sendAcquire(ctx context.Context, r *lockRequest, wait time.Duration) ([]api.LockGrant, error) {
	var q queueing
	if wait > 0 {
		q = queueing{wait: wait, overdue: r.overdue}
		if deadline, ok := ctx.Deadline(); ok && !patience.IsSet(ctx) {
			q.report = deadline.Add(-min(time.Until(deadline)/2, reportAhead))
		}
	}
	if r.isKey {
		granted, err := command[api.KeyAcquired](ctx, s, "/v1/keys/acquire", q, func(once api.Once) any {
			r.seq = once.Seq
			return &api.KeyAcquire{
				Key: r.key, RunID: r.run, Session: s.id, Limit: r.limit,
				Wait: api.Duration(wait), Poll: new(api.Duration(q.poll())), Reason: r.reason, Once: once,
				Latest: r.latest && wait > 0, MinHold: api.Duration(r.minHold),
				First: r.attributes.First, KeepOnFailure: r.attributes.KeepOnFailure, Open: s.opening.Load(),
				OuterRunID: r.attributes.OuterRunID, UntilSuccess: r.attributes.UntilSuccess,
			}
		})
		if err != nil {
			return nil, err
		}
		return []api.LockGrant{{Ref: granted.Key, Grant: granted.Grant, Slot: &granted.Slot}}, nil
	}
	granted, err := command[api.LockAcquired](ctx, s, "/v1/locks/acquire", q, func(once api.Once) any {
		r.seq = once.Seq
		ask := api.LockAcquire{
			Refs: r.refs, RunID: r.run, Session: s.id, Limit: r.limit, Attributes: r.attributes,
			Wait: api.Duration(wait), Poll: new(api.Duration(q.poll())), Reason: r.reason, Once: once,
			Latest: r.latest && wait > 0, MinHold: api.Duration(r.minHold), Open: s.opening.Load(),
		}
		return new(ask.Selecting(r.where))
	})
	if err != nil {
		return nil, err
	}
	return granted.Locks, nil
}
