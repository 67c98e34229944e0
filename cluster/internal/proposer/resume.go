package proposer

import (
	"sync"

	"lockd/cluster/internal/env"
	"lockd/internal/limiter"
)

// MaxResumes bounds the requests that are resumed at the same time after the loss of a leader. One client
// may have half of them.
const MaxResumes = 512

// resumeQueue holds the waiters that have lost their leader, by client. Only one goroutine for each client
// waits at the limiter, so that a client with 100 000 waiters delays neither the node nor other clients.
type resumeQueue struct {
	env     *env.Env
	running *limiter.Limiter

	mu sync.Mutex
	// clients has an entry while that client's goroutine runs.
	clients map[string][]func()
}

func newResumeQueue(e *env.Env) *resumeQueue {
	return &resumeQueue{env: e, running: limiter.New(MaxResumes, MaxResumes/2), clients: make(map[string][]func())}
}

// push has resume called soon, unless the node stops. It does not block.
func (q *resumeQueue) push(client string, resume func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queued, isServed := q.clients[client]
	q.clients[client] = append(queued, resume)
	if !isServed {
		q.env.Spawn(func() { q.serve(client) })
	}
}

func (q *resumeQueue) serve(client string) {
	share := "client " + client // clients without a name count as one, too
	for resume := q.pop(client); resume != nil; resume = q.pop(client) {
		if q.running.Acquire(q.env.Running, share, 1) != nil {
			return
		}
		q.env.Spawn(func() {
			defer q.running.Release(share, 1)
			resume()
		})
	}
}

// pop returns nil when the client's queue is empty. Its goroutine must then return.
func (q *resumeQueue) pop(client string) func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	queued := q.clients[client]
	if len(queued) == 0 {
		delete(q.clients, client)
		return nil
	}
	q.clients[client] = queued[1:]
	return queued[0]
}
