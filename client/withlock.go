package client

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// errGoexit is the failure of a function that has neither returned nor panicked.
var errGoexit = WithFailureText(errors.New("runtime.Goexit"), "the goroutine exited before the work was done")

// WithLock locks ref like Lock, calls work, and releases the lock with the outcome of work (rule 29). An error or a
// panic is a failure, as for Guard.Fail. Returning nil is a success, unless the context of work is done by then.
// WithLock then releases the lock like Guard.Release.
//
// That context is done when ctx is, when the lock is lost and when the client is closed; work must then return soon.
// Close leaves the lock held until it has. Wait limits the wait for the lock without limiting the work. Like
// Guard.Context, the context lets a call with WithRun re-enter the lock.
//
// WithLock returns the error of Lock, or else that of work joined with that of the release, such as ErrLost.
// A panic continues after the release.
func (c *Client) WithLock(
	ctx context.Context, ref string, work func(context.Context, *Guard) error, opts ...Option,
) error {
	if work == nil {
		return invalid("WithLock needs a function")
	}
	guard, err := c.enterBlock(ctx, ref, opts)
	if err != nil {
		return err
	}
	var released error
	err = runBlock(ctx, guard, work, func(r report) {
		// Wait for the cluster even if ctx is done, because the program may exit next.
		cleanup, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		stop := context.AfterFunc(ctx, func() { time.AfterFunc(requestTimeout, cancel) })
		defer stop()
		released = c.leaveBlock(cleanup, guard, r)
	})
	if released != nil && !errors.Is(err, released) {
		return errors.Join(err, released)
	}
	return err
}

// enterBlock locks ref for WithLock or Campaign. If it succeeds, Close leaves the lock held until leaveBlock.
func (c *Client) enterBlock(ctx context.Context, ref string, opts []Option) (*Guard, error) {
	if isOpen := c.blocks.Add(); !isOpen {
		return nil, fmt.Errorf("client: lock %s: %w", ref, ErrClosed)
	}
	guard, err := c.Lock(ctx, ref, opts...)
	if err != nil {
		c.blocks.Done()
	}
	return guard, err
}

// runBlock calls work, and then calls leave with how it has ended, even after a panic or runtime.Goexit.
func runBlock(ctx context.Context, guard *Guard, work func(context.Context, *Guard) error, leave func(report)) error {
	if ctx.Err() != nil {
		leave(report{kind: reportAbandoned}) // work that never began has not failed
		return ended(ctx)
	}
	if errors.Is(guard.Err(), ErrClosed) {
		leave(report{kind: reportAbandoned})
		return ErrClosed
	}
	cause := errGoexit
	defer func() {
		panicked := recover()
		if panicked != nil {
			cause = WithFailureText(errors.New("panic"), fmt.Sprintf("panic: %T", panicked))
		}
		switch {
		case cause != nil:
			leave(report{kind: reportFailure, failure: failureOf(ctx, cause)})
		case ctx.Err() != nil:
			leave(report{kind: reportUnclaimed})
		default:
			leave(report{kind: reportSuccess})
		}
		if panicked != nil {
			panic(panicked)
		}
	}()
	working, stop := merge(&guardContext{ctx, guard.state}, guard.Context())
	defer stop()
	cause = work(working, guard)
	return cause
}

// leaveBlock releases the guard of enterBlock. After Close it still waits for the cluster, for requestTimeout at most,
// because the program may exit next.
func (c *Client) leaveBlock(ctx context.Context, guard *Guard, r report) error {
	err := guard.release(ctx, r)
	c.blocks.Done()
	if !c.leavesReleaseToClose(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if c.blocks.IsIdle() {
		c.awaitClosed(ctx)
	} else { // Close waits for another block, which may be the caller of this one
		_ = guard.state.releaseAfterClose(ctx) // otherwise Close tries again
	}
	return err
}

// leavesReleaseToClose reports whether the client is closed, so that a release with that error has not reached the
// cluster.
func (c *Client) leavesReleaseToClose(err error) bool {
	return errors.Is(err, ErrClosed) || errors.Is(err, ErrTaken) && c.ctx.Err() != nil
}
