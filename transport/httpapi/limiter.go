package httpapi

import (
	"cmp"
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"lockd/api"
	"lockd/transport/httpapi/internal/readmodel"
)

// limiter limits how many calls of one kind run at the same time. Each client can have only a share
// of them, so that the calls of other clients need not wait for a flood. Further calls wait in line.
type limiter struct {
	all  *semaphore.Weighted
	each int64
	wait time.Duration

	mu      sync.Mutex
	clients map[string]*clientCalls
}

// clientCalls exists while a client has calls that run or wait.
type clientCalls struct {
	running *semaphore.Weighted
	count   int // guarded by limiter.mu
}

// newLimiter returns a limiter for that many calls in all and for each client. A call waits for wait at most.
func newLimiter(all, each int64, wait time.Duration) *limiter {
	return &limiter{all: semaphore.NewWeighted(all), each: each, wait: wait, clients: make(map[string]*clientCalls)}
}

// begin waits until a call of the client may run. It returns false if that takes longer than l.wait, or
// if ctx ends. Otherwise the caller must call end. The client "" stands for many, and has no share.
func (l *limiter) begin(ctx context.Context, client string) (end func(), ok bool) {
	return l.beginLarge(ctx, client, 1)
}

// beginLarge is begin for a call that counts as n.
func (l *limiter) beginLarge(ctx context.Context, client string, n int64) (end func(), ok bool) {
	deadline := time.Now().Add(l.wait)
	if client == "" {
		return func() { l.all.Release(n) }, acquireBy(ctx, l.all, n, deadline)
	}
	running := l.addCall(client)
	if acquireBy(ctx, running, n, deadline) {
		if acquireBy(ctx, l.all, n, deadline) {
			return func() { l.all.Release(n); running.Release(n); l.removeCall(client) }, true
		}
		running.Release(n)
	}
	l.removeCall(client)
	return nil, false
}

func (l *limiter) addCall(client string) *semaphore.Weighted {
	l.mu.Lock()
	defer l.mu.Unlock()
	calls := l.clients[client]
	if calls == nil {
		calls = &clientCalls{running: semaphore.NewWeighted(l.each)}
		l.clients[client] = calls
	}
	calls.count++
	return calls.running
}

func (l *limiter) removeCall(client string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	calls := l.clients[client]
	if calls.count--; calls.count == 0 {
		delete(l.clients, client)
	}
}

// acquireBy takes n places in s. It returns false at the deadline, or when ctx ends.
func acquireBy(ctx context.Context, s *semaphore.Weighted, n int64, deadline time.Time) bool {
	if s.TryAcquire(n) {
		return true
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return s.Acquire(ctx, n) == nil
}

// endAfterPage ends a read whose answer has size bytes. A large page still counts for a while, so that
// one client cannot keep a processor busy with pages.
func endAfterPage(size int, end func()) {
	if size < largePageBytes {
		end()
		return
	}
	time.AfterFunc(pagePause*time.Duration(size)/readmodel.MaxPageBytes, end)
}

// asReport limits how often a client is served by a handler that describes the node or the cluster.
// Each call costs about as much as fifty commands, and monitoring needs only a few each second.
func (s *Server) asReport(serve func(*exchange, *request)) func(*exchange, *request) {
	return func(x *exchange, r *request) {
		end, ok := s.reports.begin(x.r.Context(), cmp.Or(x.who.account, x.who.Address))
		if !ok {
			x.refuse(tooManyReads())
			return
		}
		defer time.AfterFunc(reportPause, end)
		serve(x, r)
	}
}

func tooManyReads() *api.Problem {
	return api.NewProblem(api.CodeOverloaded, "too many reads run at the same time; try again after the time in Retry-After")
}
