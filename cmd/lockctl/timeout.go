package main

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/internal/patience"
)

const (
	// defaultTimeout is how long lockctl waits while no node is working on its command.
	defaultTimeout = 5 * time.Second
	// maxCommandTime is how long it waits while a node is, beyond --wait. "run" needs two commands to
	// take a lock, and a node may work on each for 25 s.
	maxCommandTime = time.Minute
	// maxReleaseTime is how long a holder tries to release its lock while all disks stand still.
	// The nodes exit after that time.
	maxReleaseTime = 5 * time.Minute
	// maxCleanupTime is how long lockctl waits for the end of its session, and for a release after
	// a signal.
	maxCleanupTime = 30 * time.Second
)

// withTimeout returns a context that is done after wait and --timeout. Without that flag, it lasts
// longer while a node is working on a command.
func withTimeout(ctx context.Context, c *cli.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	if c.IsSet("timeout") {
		return patience.WithFixedTimeout(ctx, wait+c.Duration("timeout"))
	}
	return patience.WithTimeout(ctx, wait+defaultTimeout, defaultTimeout, wait+maxCommandTime)
}

// forCleanup returns a context that outlasts ctx by maxCleanupTime at most. It is done after
// defaultTimeout in which no node was working on a command, and after limit.
func forCleanup(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	cleanup, cancel := patience.WithTimeout(context.WithoutCancel(ctx), defaultTimeout, defaultTimeout, limit)
	cleanup, expire := context.WithCancelCause(cleanup)
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(maxCleanupTime, func() { expire(context.DeadlineExceeded) })
	})
	return cleanup, func() {
		stop()
		cancel()
	}
}
