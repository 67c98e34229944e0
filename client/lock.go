package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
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
	// errTakenAtOnce says that another call of the run has taken or weakened a grant before its guard
	// was returned.
	errTakenAtOnce = fmt.Errorf("%w by another call of the run", ErrTaken)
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
	if r.latest {
		return false // it would supersede newer requests
	}
	if errors.Is(err, errSessionOver) {
		return true
	}
	if errors.Is(err, errTakenAtOnce) {
		return true // it then takes effect after the other call
	}
	e, ok := errors.AsType[*Error](err)
	hasTimedOut := ok && e.Problem.Code == api.CodeOccupied && e.Problem.WaitedMS != nil && !e.Problem.Withdrawn
	return hasTimedOut && !r.waitLimited
}

// acquireOnce acquires in the current session.
func (c *Client) acquireOnce(ctx context.Context, r *lockRequest, wait time.Duration, key sessionKey) (*Guard, error) {
	s, err := c.session(ctx, key, r.reserve)
	if err != nil {
		return nil, err
	}
	pending, err := s.beginAcquire(ctx, r.holdNames())
	if err != nil {
		return nil, err
	}
	if context.Cause(s.ctx) == errIdle { // it was closed just before beginAcquire
		return c.acquireOnce(ctx, r, wait, key)
	}
	r.seq = 0
	granted, err := s.sendAcquire(ctx, r, wait)
	uncertain := err != nil && mayBeGranted(err)
	if errors.Is(err, errOverdue) {
		granted, err = s.sendAcquire(ctx, r, 0) // the answer to a try says who is in the way
	}
	if uncertain && err != nil && r.seq != 0 {
		s.seqs.abandon(r.run, r.seq)
	}
	s.isAlive() // the answer may have waited in a buffer while this process was paused

	s.mu.Lock()
	var guard *Guard
	if err == nil && s.ctx.Err() == nil {
		s.opening.Store(nil)
		guard = s.newGuard(ctx, r, granted)
		if s.losses != pending.losses {
			s.requestReconcile() // the last comparison did not know of these holds
		}
		if slices.ContainsFunc(guard.state.holds, pending.wasDowngraded) {
			guard.state.cancel(ErrTaken)
		}
	}
	s.endAcquire(r, pending, uncertain && err != nil && r.where == nil, wait > 0)
	isOver := s.ctx.Err() != nil
	s.mu.Unlock()
	switch {
	case isOver:
		if uncertain && !r.latest {
			s.refuseLateCopies(ctx, r.run)
		}
		return nil, errors.Join(errSessionOver, err)
	case guard == nil || r.ownRun:
		return guard, err
	}
	return s.confirm(ctx, r, guard, pending.mayBeTaken)
}

// refuseLateCopies makes the cluster refuse the abandoned commands of a session that is over for this
// client only. A late copy of an acquire would move the run's next hold back to that session. Any
// numbered command does this, by what it acknowledges, so it sends a release that releases nothing.
func (s *session) refuseLateCopies(ctx context.Context, run string) {
	once := s.seqs.next()
	once.Done = append(once.Done, s.seqs.abandonedBy(run)...)
	raw, err := encode(api.KeyRelease{
		Key: run, RunID: run, Token: noToken, Session: s.id, Once: once, Failed: unfinished.Failed,
	})
	if err == nil {
		release := wire.Request{Method: http.MethodPost, Path: "/v1/keys/release", Body: raw}
		_, err = s.c.doUntilDecided(ctx, &call{Request: release, repeatable: true})
	}
	s.seqs.finish(once, isTableRefusal(err))
}

// confirm returns a new guard unless another call of its run has taken or weakened the grant. In that
// case it releases the guard. mayBeTaken is that of its pendingAcquire.
func (s *session) confirm(ctx context.Context, r *lockRequest, guard *Guard, mayBeTaken bool) (*Guard, error) {
	answered := true
	// Of two sessions that were granted the same hold, only the later one has it.
	if others := s.otherSessionsWith(guard.state.holds); len(others) > 0 || mayBeTaken {
		answered = s.c.reconcileNow(ctx, r.run, append(others, s), among(namesOf(guard.state.holds)...))
	}
	cause := guard.Err()
	if cause == nil {
		return guard, nil
	}
	guard.cleanup.Stop()
	if finish := guard.state.beginRelease(context.WithoutCancel(ctx), report{kind: reportAbandoned}); finish != nil {
		go finish()
	}
	switch {
	case !errors.Is(cause, ErrTaken):
		return nil, errSessionOver
	case !answered && r.waitLimited:
		return nil, fmt.Errorf("%w: no node has confirmed in time which session of the run has the lock", ErrUnavailable)
	}
	return nil, errTakenAtOnce
}

// mayBeGranted reports whether the cluster may have granted an acquire that failed with
// err, or may still do so.
func mayBeGranted(err error) bool {
	if e, ok := errors.AsType[*unansweredError](err); ok {
		return e.mayBeApplied
	}
	return !isTableRefusal(err) && !errors.Is(err, ErrInvalidRequest) && !errors.Is(err, ErrTooLarge)
}

// sendAcquire sends an acquire until it is granted in this session. A late copy of a
// request that the same run has sent in an earlier session can move the waiting request
// to that session. Asking again moves what was granted to this one.
func (s *session) sendAcquire(ctx context.Context, r *lockRequest, wait time.Duration) (acquired, error) {
	for {
		granted, err := s.sendAcquireOnce(ctx, r, wait)
		if err != nil || granted.session == s.id || granted.session == "" {
			return granted, err
		}
	}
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

// acquired is the answer to an acquire of a key or of references.
type acquired struct {
	locks   []api.LockGrant
	session string
}

func (s *session) sendAcquireOnce(ctx context.Context, r *lockRequest, wait time.Duration) (acquired, error) {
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
			return acquired{}, err
		}
		grant := api.LockGrant{Ref: granted.Key, Grant: granted.Grant, Slot: &granted.Slot}
		return acquired{locks: []api.LockGrant{grant}, session: granted.Session}, nil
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
		return acquired{}, err
	}
	return acquired{locks: granted.Locks, session: granted.Session}, nil
}
