package batcher

import (
	"sync"

	"lockd/cluster/internal/env"
)

// Registry passes late responses to the callers that wait for them. A response can come
// before its waiter has registered, so a place is reserved for each command that is
// answered Queued. Each reservation needs one call of Register or Cancel.
//
// There is a Registry for each term on the leader, and one for each forwarded batch on a follower. When
// the leader is lost, the registry closes, and its waiters resume their requests at the next leader.
type Registry struct {
	mu       sync.Mutex
	requests map[uint64]*entry
	closed   bool
}

type entry struct {
	reserved   int
	registered map[*Registration]struct{}
	// response is kept while reserved is above zero.
	response *Result
}

// Registration is one wait for the late response of a request.
type Registration struct {
	registry *Registry
	request  uint64
	tell     func(Result)
}

// NewRegistration returns a wait for request. After Register, tell is called once, from any goroutine,
// with the final result, or with an error if the leader was lost before. It must not block.
func (r *Registry) NewRegistration(request uint64, tell func(Result)) *Registration {
	return &Registration{registry: r, request: request, tell: tell}
}

// NewRegistry returns an empty Registry.
func NewRegistry() *Registry { return &Registry{requests: make(map[uint64]*entry)} }

// Reserve reserves a place for one command that was answered Queued.
func (r *Registry) Reserve(request uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.requests[request]
	if e == nil {
		e = &entry{registered: make(map[*Registration]struct{})}
		r.requests[request] = e
	}
	e.reserved++
}

// Cancel gives up a reservation.
func (r *Registry) Cancel(request uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.requests[request]; e != nil {
		e.reserved--
		r.removeUnused(request, e)
	}
}

// Register uses a reservation to wait for the response. tell may be called before
// Register returns.
func (w *Registration) Register() {
	r := w.registry
	r.mu.Lock()
	e := r.requests[w.request]
	if e == nil || r.closed && e.response == nil {
		r.mu.Unlock()
		w.tell(Result{Err: env.ErrLeadershipLost})
		return
	}
	e.reserved--
	if e.response == nil {
		e.registered[w] = struct{}{}
		r.mu.Unlock()
		return
	}
	response := *e.response
	r.removeUnused(w.request, e)
	r.mu.Unlock()
	w.tell(response)
}

// Unregister cancels the wait. It may be called at any time, also more than once.
func (w *Registration) Unregister() {
	r := w.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.requests[w.request]; e != nil {
		delete(e.registered, w)
	}
}

// Trigger passes on the response to a request.
func (r *Registry) Trigger(request uint64, response Result) {
	r.mu.Lock()
	e := r.requests[request]
	if e == nil {
		r.mu.Unlock()
		return
	}
	registered := e.registered
	e.registered, e.response = nil, new(response)
	r.removeUnused(request, e)
	r.mu.Unlock()
	for w := range registered {
		w.tell(response)
	}
}

func (r *Registry) removeUnused(request uint64, e *entry) {
	if e.response != nil && e.reserved == 0 {
		delete(r.requests, request)
	}
}

// Close tells all waiters that no response will come. Responses that came before stay for
// callers with a reservation.
func (r *Registry) Close() {
	r.mu.Lock()
	r.closed = true
	var registered []*Registration
	for request, e := range r.requests {
		if e.response != nil {
			continue
		}
		for w := range e.registered {
			registered = append(registered, w)
		}
		delete(r.requests, request)
	}
	r.mu.Unlock()
	for _, w := range registered {
		w.tell(Result{Err: env.ErrLeadershipLost})
	}
}

// Len returns the number of requests that the registry remembers.
func (r *Registry) Len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.requests)
}
