package cluster

import (
	"context"
	"errors"
	"sync"

	"lockd/fsm"
	"lockd/gate"
)

// resumeQueues has the waiters that have lost their leader, by client. A few goroutines work on each
// queue, so that a client with 100 000 waiters delays neither the node nor the waiters of others.
// The zero value is ready to use.
type resumeQueues struct {
	mu      sync.Mutex
	clients map[string]*resumeQueue
}

type resumeQueue struct {
	waiters []*waiter
	workers int
}

// push adds w, and reports whether the caller must start a worker for its client.
func (r *resumeQueues) push(w *waiter) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.clients[w.client]
	if q == nil {
		if r.clients == nil {
			r.clients = make(map[string]*resumeQueue)
		}
		q = new(resumeQueue)
		r.clients[w.client] = q
	}
	q.waiters = append(q.waiters, w)
	if q.workers == maxClientResumes {
		return false
	}
	q.workers++
	return true
}

// pop returns the next waiter for a worker. If it returns nil, the worker must end.
func (r *resumeQueues) pop(client string) (w *waiter) {
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.clients[client]
	if len(q.waiters) > 0 {
		w, q.waiters = q.waiters[0], q.waiters[1:]
	} else if q.workers--; q.workers == 0 {
		delete(r.clients, client)
	}
	return w
}

// resumeInTurn has w resumed soon. It does not block. If the node stops, closeWaiters ends w.
func (n *Node) resumeInTurn(w *waiter) {
	if n.resumes.push(w) {
		n.spawn(func() {
			for next := n.resumes.pop(w.client); next != nil; next = n.resumes.pop(w.client) {
				next.resume()
			}
		})
	}
}

// resume sends the request to the next leader until there is an answer. The command
// joins the request, or returns how it ended, and never takes the names again. So it can
// be repeated whatever happened to an earlier attempt.
func (w *waiter) resume() {
	n := w.node
	select {
	case n.resuming <- struct{}{}:
		defer func() { <-n.resuming }()
	case <-n.stop:
		return
	}
	w.mu.Lock()
	resumed, acquire := *w.cmd, *w.cmd.Op.(*gate.Acquire)
	acquire.Resume = w.request
	w.mu.Unlock()
	resumed.Op = &acquire
	command := fsm.AppendCommand(nil, &resumed)
	for !w.hasEnded() {
		changed := n.leaderChanged.changed()
		a, err := n.proposeWithRetry(WithClient(context.Background(), w.client), &resumed, command, nil)
		switch {
		case err == nil && a.isQueued():
			w.mu.Lock()
			w.request, w.session = a.result.Request, a.result.Session
			w.mu.Unlock()
			w.register(a.waits)
			return
		case err == nil:
			w.finish(Reply{Result: a.result, Index: a.index})
			return
		case errors.Is(err, ErrShuttingDown):
			return
		}
		if n.pause(context.Background(), changed) != nil {
			return
		}
	}
}
