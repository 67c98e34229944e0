package joblease

import (
	"context"
	"time"

	defaults "lockd/internal/ttl"
)

const (
	// RunTTL is the default --ttl of "lockctl run".
	RunTTL = defaults.Job
	// RunKillAfter is its default --kill-after without --ttl.
	RunKillAfter = 3750 * time.Millisecond
	// DefaultTTL is the default --ttl of "lockctl session open".
	DefaultTTL = 15 * time.Second
)

const (
	// minKillMargin is how long before the end of the lease KILL is sent, at least.
	minKillMargin = 200 * time.Millisecond
	// maxKillAfter bounds DefaultKillAfter.
	maxKillAfter = 5 * time.Second
)

// RenewEvery returns the time between two keepalives. An outage may begin just before one is due.
// Without a working stream, only a keepalive reports a break, so the time is at most a second up to RunTTL.
func RenewEvery(ttl time.Duration) time.Duration {
	return min(ttl/3, max(time.Second, ttl/(RunTTL/time.Second)))
}

// KillMargin returns how long before the end of the lease KILL is sent.
func KillMargin(ttl time.Duration) time.Duration { return max(minKillMargin, ttl/20) }

// DefaultKillAfter returns the time between the first signal and KILL.
func DefaultKillAfter(ttl time.Duration) time.Duration { return min(maxKillAfter, ttl/4) }

// KillAfterLoss returns killAfter for a job that has lost its lock. That time is taken from the end of the lease.
// If killAfter does not fit, the default applies: with more, a short outage would cost the job its lock.
func KillAfterLoss(ttl, killAfter time.Duration) time.Duration {
	if killAfter > ttl/2-minKillMargin {
		return DefaultKillAfter(ttl)
	}
	return killAfter
}

// Margin returns how long before the end of the lease a job gets its first signal.
func Margin(ttl, killAfter time.Duration) time.Duration {
	return min(KillAfterLoss(ttl, killAfter)+KillMargin(ttl), ttl/2)
}

type contextKey struct{}

// Mark returns a context that tells the Go client that a session is for a job.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, contextKey{}, true) }

// IsMarked reports whether ctx comes from Mark.
func IsMarked(ctx context.Context) bool { return ctx.Value(contextKey{}) != nil }
