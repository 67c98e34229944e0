package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockd/gate"
)

// A queued request is answered twice: at once with Queued, and later with how it
// ended. This file brings the late answer to the caller:
//
//   - The leader learns it when the entry that ends the request is applied. It sends
//     it to the node that forwarded the request, over the link.
//   - A waitRegistry, one for each term on the leader and one for each forwarded batch
//     on a follower, passes it to the waiters.
//   - A waiter is one caller. When its registry closes because the leader was lost, it
//     resumes the request at the next leader and waits there.

// lateResult is how a queued request ended. Its result is nil if the registry closed
// before.
type lateResult struct {
	result *gate.Result
	index  uint64
}

// waitRegistry passes late answers to the callers that wait for them. An answer can come
// before its waiter has registered, so a place is reserved for each command that is
// answered Queued. Each reservation ends with one call of register or cancel.
type waitRegistry struct {
	mu       sync.Mutex
	requests map[uint64]*waitEntry
	closed   bool
}

type waitEntry struct {
	reserved   int
	registered map[*registration]struct{}
	// answer is kept while reserved is above zero.
	answer *lateResult
}

// registration is one wait for the late answer of a request.
type registration struct {
	registry *waitRegistry
	request  uint64
	// tell is called once with the answer, from any goroutine. It must not block.
	tell func(lateResult)
}

func newWaitRegistry() *waitRegistry { return &waitRegistry{requests: make(map[uint64]*waitEntry)} }

// reserve reserves a place for one command that was answered Queued.
func (r *waitRegistry) reserve(request uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.requests[request]
	if e == nil {
		e = &waitEntry{registered: make(map[*registration]struct{})}
		r.requests[request] = e
	}
	e.reserved++
}

// cancel gives up a reservation.
func (r *waitRegistry) cancel(request uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.requests[request]; e != nil {
		e.reserved--
		r.removeUnused(request, e)
	}
}

// register uses a reservation to wait for the answer. tell may be called before
// register returns.
func (r *waitRegistry) register(w *registration) {
	r.mu.Lock()
	e := r.requests[w.request]
	if e == nil || r.closed && e.answer == nil {
		r.mu.Unlock()
		w.tell(lateResult{})
		return
	}
	e.reserved--
	if e.answer == nil {
		e.registered[w] = struct{}{}
		r.mu.Unlock()
		return
	}
	answer := *e.answer
	r.removeUnused(w.request, e)
	r.mu.Unlock()
	w.tell(answer)
}

// unregister ends the wait. It may be called at any time, also more than once.
func (r *waitRegistry) unregister(w *registration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.requests[w.request]; e != nil {
		delete(e.registered, w)
	}
}

// trigger passes on the answer to a request.
func (r *waitRegistry) trigger(request uint64, answer lateResult) {
	r.mu.Lock()
	e := r.requests[request]
	if e == nil {
		r.mu.Unlock()
		return
	}
	registered := e.registered
	e.registered, e.answer = nil, &answer
	r.removeUnused(request, e)
	r.mu.Unlock()
	for w := range registered {
		w.tell(answer)
	}
}

func (r *waitRegistry) removeUnused(request uint64, e *waitEntry) {
	if e.answer != nil && e.reserved == 0 {
		delete(r.requests, request)
	}
}

// close tells all waiters that no answer will come. Answers that came before stay for
// callers with a reservation.
func (r *waitRegistry) close() {
	r.mu.Lock()
	r.closed = true
	var registered []*registration
	for request, e := range r.requests {
		if e.answer != nil {
			continue
		}
		for w := range e.registered {
			registered = append(registered, w)
		}
		delete(r.requests, request)
	}
	r.mu.Unlock()
	for _, w := range registered {
		w.tell(lateResult{})
	}
}

// waiter is a caller that waits for the end of a queued request, across changes of
// leader.
type waiter struct {
	node *Node
	cmd  *gate.Command
	// done receives the one late reply. It must not block.
	done func(Reply)
	// client is as in WithClient. start sets it.
	client string

	mu           sync.Mutex
	ended        bool
	request      uint64
	registration *registration
	// session is renewed by this node while the request waits, because it is private
	// to the request: no client knows of it. renewal is nil if there is none.
	session gate.SessionID
	renewal *time.Timer
	// stopWatching ends the watch over the caller's context.
	stopWatching func() bool
}

// waiters are the waiters of this node.
type waiters struct {
	mu     sync.Mutex
	all    map[*waiter]struct{}
	closed bool
}

// addWaiter returns a waiter for the queued request, which must start next. It returns
// ErrOutcomeUnknown if this node cannot wait for the request, which stays queued.
func (n *Node) addWaiter(cmd *gate.Command, queued attemptResult, done func(Reply)) (*waiter, error) {
	w := &waiter{node: n, cmd: cmd, done: done, request: queued.result.Request, session: queued.result.Session}
	n.waiters.mu.Lock()
	defer n.waiters.mu.Unlock()
	switch {
	case n.waiters.closed:
		queued.waits.cancel(w.request)
		return nil, fmt.Errorf("%w: the request is queued, but the node is shutting down", ErrOutcomeUnknown)
	case len(n.waiters.all) >= MaxWaiting:
		queued.waits.cancel(w.request)
		return nil, fmt.Errorf("%w: the request is queued, but the node waits for %d others already", ErrOutcomeUnknown, MaxWaiting)
	}
	n.waiters.all[w] = struct{}{}
	return w, nil
}

// closeWaiters ends every wait with ErrShuttingDown.
func (n *Node) closeWaiters() {
	n.waiters.mu.Lock()
	n.waiters.closed = true
	all := n.waiters.all
	n.waiters.all = nil
	n.waiters.mu.Unlock()
	for w := range all {
		w.finish(Reply{Err: ErrShuttingDown})
	}
}

// start begins the wait. The end of ctx ends it.
func (w *waiter) start(ctx context.Context, waits *waitRegistry) {
	w.client = ClientOf(ctx)
	w.mu.Lock()
	if !w.ended {
		w.stopWatching = context.AfterFunc(ctx, w.close)
		if a, ok := w.cmd.Op.(*gate.Acquire); ok && a.TTL > 0 {
			pause := RenewalPause(a.TTL)
			w.renewal = time.AfterFunc(pause, func() { w.renewSession(pause) })
		}
	}
	w.mu.Unlock()
	w.register(waits)
}

// RenewalPause returns how often a node renews the private session of a request that waits with that TTL.
// Each renewal costs as much as a keepalive, so the caller of Do must limit such requests.
func RenewalPause(ttl time.Duration) time.Duration { return ttl / 3 }

// renewSession renews the private session and schedules the next renewal.
func (w *waiter) renewSession(pause time.Duration) {
	if !w.node.tasks.Add() {
		return
	}
	defer w.node.tasks.Done()
	w.mu.Lock()
	session, ended := w.session, w.ended
	if !ended {
		w.renewal.Reset(pause)
	}
	w.mu.Unlock()
	if ended {
		return
	}
	if _, err := w.node.keepalive(context.Background(), []renewal{{session, w.cmd.Caller}}); err != nil {
		w.node.logger.Debug("private session not renewed", "session", session.Number, "error", err)
	}
}

// register waits in the registry of the leader that queued the request.
func (w *waiter) register(waits *waitRegistry) {
	w.mu.Lock()
	r := &registration{registry: waits, request: w.request, tell: w.requestEnded}
	w.registration = r
	w.mu.Unlock()
	waits.register(r)
	if w.hasEnded() {
		waits.unregister(r)
	}
}

// requestEnded ends the wait with the result. If there is none because the leader was
// lost, it resumes the request at the next leader.
func (w *waiter) requestEnded(a lateResult) {
	if a.result == nil {
		w.node.resumeInTurn(w)
		return
	}
	w.finish(Reply{Result: a.result, Index: a.index})
}

// finish ends the wait with a reply.
func (w *waiter) finish(reply Reply) {
	if w.end() {
		w.done(reply)
	}
}

func (w *waiter) close() { w.end() }

func (w *waiter) hasEnded() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ended
}

// end reports whether this call ended the wait.
func (w *waiter) end() bool {
	w.mu.Lock()
	if w.ended {
		w.mu.Unlock()
		return false
	}
	w.ended = true
	if w.stopWatching != nil {
		w.stopWatching()
	}
	if w.renewal != nil {
		w.renewal.Stop()
	}
	r := w.registration
	w.mu.Unlock()
	if r != nil {
		r.registry.unregister(r)
	}
	w.node.waiters.mu.Lock()
	defer w.node.waiters.mu.Unlock()
	delete(w.node.waiters.all, w)
	return true
}
