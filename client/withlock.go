package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockd/api"
)

// errGoexit is the failure of a function that has neither returned nor panicked.
var errGoexit = errors.New("the goroutine exited before the work was done")

// WithLock locks ref like Lock, calls work, and releases the lock with the outcome of work (rule 29). An error or a
// panic is a failure. Its text reaches the history and the next holder, so it must contain no secret. Returning nil is
// a success, unless the context of work is done by then. WithLock then still returns nil, and logs a warning if ctx has
// passed its deadline or the call has UntilSuccess or KeepOnFailure. So limit the wait with Wait, and not with a
// deadline of ctx.
//
// That context is done when ctx is, when the lock is lost and when the client is closed; work must then return soon.
// Close leaves the lock held until it has.
//
// WithLock returns the error of Lock, or else that of work joined with that of the release, such as ErrLost.
// A panic continues after the release.
func (c *Client) WithLock(
	ctx context.Context, ref string, work func(context.Context, *Guard) error, opts ...Option,
) (err error) {
	if work == nil {
		return invalid("WithLock needs a function")
	}
	guard, err := c.Lock(ctx, ref, opts...)
	if err != nil {
		return err
	}
	if ok := c.blocks.Add(); !ok {
		_ = guard.Abandon(ctx) // Close releases the lock
		return ErrClosed
	}
	cause := errGoexit
	defer func() {
		panicked := recover()
		if panicked != nil {
			cause = fmt.Errorf("panic: %v", panicked)
		}
		outcome := api.Failed{Unfinished: ctx.Err() != nil}
		if cause != nil {
			outcome = failureOf(ctx, cause)
		} else if outcome.Unfinished && err == nil {
			guard.warnOfLostSuccess(ctx)
		}
		if released := c.leaveBlock(ctx, guard, outcome); released != nil && !errors.Is(err, released) {
			err = errors.Join(err, released)
		}
		if panicked != nil {
			panic(panicked)
		}
	}()
	if ctx.Err() != nil {
		cause = nil // work that never began has not failed
		return ended(ctx)
	}
	working, stop := merge(ctx, guard.Context())
	defer stop()
	cause = work(working, guard)
	return cause
}

// leaveBlock releases the guard of WithLock. It waits for the cluster even if ctx is done, for requestTimeout, because
// the program may exit next.
func (c *Client) leaveBlock(ctx context.Context, guard *Guard, outcome api.Failed) error {
	cleanup, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(requestTimeout, cancel) })
	defer stop()
	wasBegun := guard.state.releaseBegun.Load()
	err := guard.release(cleanup, outcome)
	if !c.leavesReleaseToClose(err) {
		c.blocks.Done()
		return err
	}
	closing, cancelClosing := context.WithTimeout(cleanup, requestTimeout)
	defer cancelClosing()
	hasFailed := outcome.Failure != ""
	if hasFailed { // closing the session would not keep a lock with KeepOnFailure
		guard.state.releaseAfterClose(closing, outcome)
	}
	c.blocks.Done()
	c.awaitRelease(closing, guard, wasBegun || hasFailed)
	return err
}

// leavesReleaseToClose reports whether the client is closed, so that a guard with that cause has sent no release.
func (c *Client) leavesReleaseToClose(cause error) bool {
	return errors.Is(cause, ErrClosed) || errors.Is(cause, ErrTaken) && c.ctx.Err() != nil
}

// awaitRelease waits until the lock of a block that has ended after Close is released, because the program may exit
// next. isReported says that the cluster may have an outcome already, which another release could undo.
func (c *Client) awaitRelease(ctx context.Context, guard *Guard, isReported bool) {
	switch {
	case c.blocks.IsIdle():
		c.awaitClosed(ctx)
	case !isReported: // Close waits for another block, which may be the caller of this one
		guard.state.releaseAfterClose(ctx, unfinished)
	}
}

// releaseAfterClose releases the lock as unfinished although the client is closed. The tokens make the release safe
// to repeat. If it fails, closing the session releases the lock.
func (g *guardState) releaseAfterClose(ctx context.Context, outcome api.Failed) {
	ask := api.LockRelease{RunID: g.run, Session: g.s.id, Failed: outcome}
	ask.Unfinished = true
	g.s.mu.Lock()
	for _, h := range g.holds {
		if h.guards == 0 {
			ask.Refs = append(ask.Refs, api.LockGive{Ref: h.name.name, Token: h.token})
		}
	}
	g.s.mu.Unlock()
	if len(ask.Refs) == 0 {
		return
	}
	if r, err := newPost("/v1/locks/release", &ask); err == nil {
		_, _ = g.s.c.doAfterClose(ctx, r)
	}
}
