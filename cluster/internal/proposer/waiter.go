package proposer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/fsm"
	"lockd/gate"
)

// MaxWaiting bounds the queued requests whose final result a node waits for.
const MaxWaiting = 262_144

// Waiters are the callers on this node whose requests are queued. Any goroutine may call its methods.
type Waiters struct {
	proposer *Proposer
	resumes  *resumeQueue

	mu sync.Mutex
	// all is nil after Close.
	all map[*Waiter]struct{}
}

// A Waiter is a caller that waits for the final result of a queued request. When its registry closes
// because the leader was lost, it resumes the request at the next leader and waits there.
type Waiter struct {
	owner  *Waiters
	cmd    *gate.Command
	client string
	// done receives the final result, or ErrShuttingDown. It must not block.
	done func(batcher.Result)

	mu           sync.Mutex
	closed       bool
	request      uint64
	registration *batcher.Registration
	// session is renewed by this node while the request waits, because it is private to the request: no
	// client knows of it. renewal is nil if there is none.
	session gate.SessionID
	renewal *time.Timer
	// stopWatching stops the watch over the caller's context.
	stopWatching func() bool
}

// NewWaiters returns an empty set of waiters, which resume their requests through p.
func NewWaiters(p *Proposer) *Waiters {
	return &Waiters{proposer: p, resumes: newResumeQueue(p.env), all: make(map[*Waiter]struct{})}
}

// Add returns a waiter for a queued request, which the caller must Start. It returns ErrOutcomeUnknown if
// this node cannot wait for the request, which stays queued.
func (s *Waiters) Add(client string, cmd *gate.Command, queued batcher.Result, done func(batcher.Result),
) (*Waiter, error) {
	w := &Waiter{
		owner: s, cmd: cmd, client: client, done: done, request: queued.Result.Request, session: queued.Result.Session,
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.all == nil:
		queued.Waits.Cancel(w.request)
		return nil, fmt.Errorf("%w: the request is queued, but the node is shutting down", env.ErrOutcomeUnknown)
	case len(s.all) >= MaxWaiting:
		queued.Waits.Cancel(w.request)
		return nil, fmt.Errorf("%w: the request is queued, but the node is already waiting for %d others",
			env.ErrOutcomeUnknown, MaxWaiting)
	}
	s.all[w] = struct{}{}
	return w, nil
}

// Len returns the number of waiters that are not closed.
func (s *Waiters) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all)
}

// Close gives every waiter ErrShuttingDown, and makes Add fail.
func (s *Waiters) Close() {
	s.mu.Lock()
	all := s.all
	s.all = nil
	s.mu.Unlock()
	for w := range all {
		w.finish(batcher.Result{Err: env.ErrShuttingDown})
	}
}

// Start begins the wait in the registry of the result that was passed to Add. The waiter is closed when
// ctx is done.
func (w *Waiter) Start(ctx context.Context, registry *batcher.Registry) {
	w.mu.Lock()
	if !w.closed {
		w.stopWatching = context.AfterFunc(ctx, w.Close)
		if a, ok := w.cmd.Op.(*gate.Acquire); ok && a.TTL > 0 {
			pause := RenewalPause(cmp.Or(a.WaitTTL, a.TTL))
			w.renewal = time.AfterFunc(pause, func() { w.owner.proposer.env.Spawn(func() { w.renewSession(pause) }) })
		}
	}
	w.mu.Unlock()
	w.register(registry)
}

// RenewalPause returns how often a waiter renews a private session with that TTL.
func RenewalPause(ttl time.Duration) time.Duration { return ttl / 3 }

// renewSession renews the private session and schedules the next renewal.
func (w *Waiter) renewSession(pause time.Duration) {
	w.mu.Lock()
	session, closed := w.session, w.closed
	if !closed {
		w.renewal.Reset(pause)
	}
	w.mu.Unlock()
	if closed {
		return
	}
	p, renewal := w.owner.proposer, leader.Renewal{ID: session, Caller: w.cmd.Caller}
	if _, err := p.router.Keepalive(context.Background(), []leader.Renewal{renewal}); err != nil {
		p.env.Logger.Debug("private session not renewed", "session", session.Number, "error", err)
	}
}

// register waits in the registry of the leader that queued the request.
func (w *Waiter) register(registry *batcher.Registry) {
	w.mu.Lock()
	r := registry.NewRegistration(w.request, w.told)
	w.registration = r
	w.mu.Unlock()
	r.Register()
	if w.isClosed() {
		r.Unregister()
	}
}

// told passes on the final result. If there is none because the leader was lost, it has the request resumed.
func (w *Waiter) told(late batcher.Result) {
	if late.Err != nil {
		w.owner.resumes.push(w.client, w.Resume)
		return
	}
	w.finish(late)
}

// Resume sends the request to the present leader until there is a result. The command joins the request, or
// returns its final result, and never takes the names again. So it can be repeated whatever happened to an
// earlier attempt.
func (w *Waiter) Resume() {
	p, ctx := w.owner.proposer, context.Background()
	w.mu.Lock()
	resumed, acquire := *w.cmd, *w.cmd.Op.(*gate.Acquire)
	acquire.Resume = w.request
	w.mu.Unlock()
	resumed.Op = &acquire
	c := command{&resumed, fsm.AppendCommand(nil, &resumed), w.client}
	for !w.isClosed() {
		first, result := p.try(ctx, c, time.Now())
		switch a := p.retry(ctx, c, first, result); {
		case a.IsQueued():
			w.mu.Lock()
			w.request, w.session = a.Result.Request, a.Result.Session
			w.mu.Unlock()
			w.register(a.Waits)
			return
		case a.Err == nil:
			w.finish(a)
			return
		case errors.Is(a.Err, env.ErrShuttingDown), p.env.Pause(ctx, first.leaderChanged) != nil:
			return
		}
	}
}

func (w *Waiter) finish(a batcher.Result) {
	if w.close() {
		w.done(a)
	}
}

// Close cancels the wait. The request stays queued. Close may be called more than once.
func (w *Waiter) Close() { w.close() }

func (w *Waiter) isClosed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed
}

// close reports whether this call has closed the waiter.
func (w *Waiter) close() bool {
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return false
	}
	w.closed = true
	if w.stopWatching != nil {
		w.stopWatching()
	}
	if w.renewal != nil {
		w.renewal.Stop()
	}
	r := w.registration
	w.mu.Unlock()
	if r != nil {
		r.Unregister()
	}
	w.owner.mu.Lock()
	defer w.owner.mu.Unlock()
	delete(w.owner.all, w)
	return true
}
