package limiter

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// A Limiter hands out units. Callers that wait get them in the order of their calls. The client ""
// stands for many clients, and only the total limits it. A Limiter is safe for concurrent use.
type Limiter struct {
	total *semaphore.Weighted
	// unused holds shares without a client, so that a call allocates nothing.
	unused sync.Pool

	mu     sync.Mutex
	shares map[string]*share
}

// share exists while its client holds units or waits for some.
type share struct {
	units *semaphore.Weighted
	// claimed counts the units that the client holds or waits for. Limiter.mu guards it.
	claimed int
}

// New returns a Limiter of all units, of which one client may hold each.
func New(all, each int) *Limiter {
	return &Limiter{
		total:  semaphore.NewWeighted(int64(all)),
		unused: sync.Pool{New: func() any { return &share{units: semaphore.NewWeighted(int64(each))} }},
		shares: make(map[string]*share),
	}
}

// TryAcquire takes n units for client if that needs no wait, and reports whether it did.
func (l *Limiter) TryAcquire(client string, n int) bool {
	return l.take(client, n, func(s *semaphore.Weighted) bool { return s.TryAcquire(int64(n)) })
}

// Acquire waits for n units. If ctx is done first, it takes none and returns the context's error.
func (l *Limiter) Acquire(ctx context.Context, client string, n int) error {
	if l.take(client, n, func(s *semaphore.Weighted) bool { return s.Acquire(ctx, int64(n)) == nil }) {
		return nil
	}
	return ctx.Err()
}

// AcquireWithin is Acquire with a timeout. It takes units that are free even if ctx is done.
func (l *Limiter) AcquireWithin(ctx context.Context, client string, n int, wait time.Duration) error {
	if l.TryAcquire(client, n) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return l.Acquire(ctx, client, n)
}

// Release returns n of the units that client holds.
func (l *Limiter) Release(client string, n int) {
	l.total.Release(int64(n))
	if client != "" && n > 0 {
		l.unclaim(client, n, n)
	}
}

// take calls acquire for the client's share and then for the total.
func (l *Limiter) take(client string, n int, acquire func(*semaphore.Weighted) bool) bool {
	switch {
	case n == 0:
		return true
	case client == "":
		return acquire(l.total)
	case !acquire(l.claim(client, n)):
		l.unclaim(client, n, 0)
		return false
	case !acquire(l.total):
		l.unclaim(client, n, n)
		return false
	}
	return true
}

func (l *Limiter) claim(client string, n int) *semaphore.Weighted {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.shares[client]
	if s == nil {
		s = l.unused.Get().(*share)
		l.shares[client] = s
	}
	s.claimed += n
	return s.units
}

// unclaim withdraws a claim to n units, of which the client got held.
func (l *Limiter) unclaim(client string, n, held int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.shares[client]
	s.units.Release(int64(held))
	if s.claimed -= n; s.claimed == 0 {
		delete(l.shares, client)
		l.unused.Put(s)
	}
}
