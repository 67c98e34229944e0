package admission

import (
	"context"
	"maps"
	"sync"
	"time"

	"lockd/internal/chans"

	"golang.org/x/time/rate"
)

// rateLimit is a token bucket for all clients, and one for each. The cost of a call is known only
// afterwards. So the call pays a deposit before it starts, and settles the difference.
type rateLimit struct {
	// deposit is the number of tokens that a full call costs.
	deposit int
	// clientBurst is the size of a client's bucket. An empty bucket is full again after refill.
	clientBurst int
	refill      time.Duration

	mu  sync.Mutex
	all *rate.Limiter
	// clients contains the buckets that were not full at their last use. Each of them has drawn on
	// the bucket for all, which therefore bounds how many are added between two sweeps.
	clients map[string]*rate.Limiter
	swept   time.Time
}

// newRateLimit allows all full calls in each refill, and each of them to one client.
func newRateLimit(all, each, deposit int, refill time.Duration) *rateLimit {
	return &rateLimit{
		deposit: deposit, clientBurst: each * deposit, refill: refill,
		all: newBucket(all*deposit, refill), clients: make(map[string]*rate.Limiter),
	}
}

func newBucket(burst int, refill time.Duration) *rate.Limiter {
	return rate.NewLimiter(rate.Limit(float64(burst)/refill.Seconds()), burst)
}

// wait takes a deposit, and reports whether the buckets covered it before the deadline. A call that
// cannot succeed waits nevertheless: a client that is refused sooner also repeats sooner.
func (r *rateLimit) wait(ctx context.Context, account string, deadline time.Time) bool {
	delay, left := r.charge(account, r.deposit), time.Until(deadline)
	inTime := delay < left
	if delay > 0 && !chans.Sleep(ctx, min(delay, left)) {
		inTime = false
	}
	if !inTime {
		r.settle(account, 0)
	}
	return inTime
}

// settle replaces the deposit of a call with its cost.
func (r *rateLimit) settle(account string, cost int) {
	r.charge(account, min(cost-r.deposit, r.clientBurst)) // a bucket ignores more than its burst
}

// charge takes n tokens, or returns tokens if n is negative: ReserveN subtracts any n. It returns how
// long the buckets will be in debt. The account "" has no bucket of its own.
func (r *rateLimit) charge(account string, n int) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	delay := r.all.ReserveN(now, n).DelayFrom(now)
	if account == "" {
		return delay
	}
	isFull := func(_ string, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(r.clientBurst) }
	if now.Sub(r.swept) >= sweepInterval {
		maps.DeleteFunc(r.clients, isFull)
		r.swept = now
	}
	bucket := r.clients[account]
	if bucket == nil {
		bucket = newBucket(r.clientBurst, r.refill)
		r.clients[account] = bucket
	}
	delay = max(delay, bucket.ReserveN(now, n).DelayFrom(now))
	if isFull(account, bucket) {
		delete(r.clients, account)
	}
	return delay
}
