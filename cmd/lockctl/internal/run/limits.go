package run

import (
	"context"
	"time"

	"lockd/internal/patience"
)

const (
	// DefaultTimeout is how long lockctl waits while no node is working on its command.
	DefaultTimeout = 5 * time.Second
	// maxReleaseTime is how long a holder tries to release its lock, at most. Nodes whose disks stand
	// still exit after that time.
	maxReleaseTime = 5 * time.Minute
	// maxCleanupTime is how long lockctl waits for the end of its session, and for a release after
	// a signal.
	maxCleanupTime = 30 * time.Second
)

// forCleanup returns a context that outlasts ctx by maxCleanupTime at most. It is done after
// timeout unless a node is working on a command, and after limit.
func forCleanup(ctx context.Context, timeout, limit time.Duration) (context.Context, context.CancelFunc) {
	cleanup, cancel := patience.WithTimeout(context.WithoutCancel(ctx), timeout, DefaultTimeout, limit)
	cleanup, expire := context.WithCancelCause(cleanup)
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(maxCleanupTime, func() { expire(context.DeadlineExceeded) })
	})
	return cleanup, func() {
		stop()
		cancel()
	}
}
