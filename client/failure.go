package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"lockd/api"
)

// Fail is Release for work that has failed with cause. The history of the lock and its next holder get
// the text of cause, so it must contain no secret. A lock with KeepOnFailure is kept. With a nil cause, Fail
// is Release.
//
// If cause is context.Canceled, or ctx was cancelled, the failure does not count among a resource's failures in a
// row. An exceeded deadline does.
//
// If other guards share the hold, the last one decides.
func (g *Guard) Fail(ctx context.Context, cause error) error {
	if cause == nil {
		return g.Release(ctx)
	}
	return g.release(ctx, failureOf(ctx, cause))
}

// failureOf survives a panic in the methods of cause, as with a nil pointer, so that the lock is still released.
func failureOf(ctx context.Context, cause error) (failed api.Failed) {
	defer func() {
		if panicked := recover(); panicked != nil {
			failed.Failure = failureText(fmt.Errorf("%T: %v", cause, cause)) // fmt catches the same panic
		}
	}()
	failed.Unfinished = errors.Is(ctx.Err(), context.Canceled)
	failed.NoKeep = errors.As(cause, new(notKept))
	failed.Unfinished = failed.Unfinished || errors.Is(cause, context.Canceled)
	failed.Failure = failureText(cause)
	return failed
}

// Abandon is Release for work that has neither succeeded nor failed (rule 29). After Release or Fail it changes
// nothing. Defer it, so that an early return or a panic is no success:
//
//	defer guard.Abandon(cleanup)
//	err = work(ctx)
//	return errors.Join(err, guard.Fail(cleanup, err))
func (g *Guard) Abandon(ctx context.Context) error { return g.release(ctx, unfinished) }

// unfinished is the outcome of a hold until a guard reports another.
var unfinished = api.Failed{Unfinished: true}

// warnOfLostSuccess is called before a release that reports no success only because ctx is done. A cancellation is
// how programs stop their work, so it gets a warning only with UntilSuccess or KeepOnFailure.
func (g *Guard) warnOfLostSuccess(ctx context.Context) {
	if g.Err() != nil || !g.state.isLastGuard() {
		return
	}
	warn := func(text string) {
		g.state.s.c.config.Logger.Warn(text, "names", g.state.names(), "run", g.state.run, "cause", context.Cause(ctx))
	}
	if g.state.keepsOnFailure {
		warn("lockd: KeepOnFailure does not apply, because the work reported no failure after its context was done. " +
			"To keep the lock after unfinished work, return ctx.Err() to WithLock, or pass it to Guard.Fail")
	}
	isLate := errors.Is(ctx.Err(), context.DeadlineExceeded)
	needsSuccess := isLate || g.state.untilSuccess
	if !needsSuccess || !g.state.canSucceed() {
		return
	}
	text := "lockd: no success is recorded, because the context was done before the work ended; the job may run again"
	if isLate {
		text += ". To limit only the wait for the lock, use client.Wait instead of a deadline"
	}
	warn(text)
}

// isLastGuard reports whether the guard has a hold to itself. If guards share one, the last decides its outcome.
func (g *guardState) isLastGuard() bool {
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	return slices.ContainsFunc(g.holds, func(h *hold) bool { return h.guards == 1 })
}

// canSucceed reports whether the guard's release can be a success (rule 29).
func (g *guardState) canSucceed() bool {
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	return len(g.slots) > 0 || slices.ContainsFunc(g.needs, func(need strength) bool { return need.exclusive })
}

// isPlainRetry reports whether the guard follows a failure of its own run, without UntilSuccess. Its Release
// then reports a success even if the context is done, and so lifts the run's kept hold.
func (g *guardState) isPlainRetry() bool {
	hasFailed := g.previousFailure != nil && g.previousFailure.RunID == g.run
	hasCrashed := g.previous != nil && g.previous.RunID == g.run
	return !g.untilSuccess && (hasFailed || hasCrashed)
}

// WithoutKeeping marks a cause for Guard.Fail, which then releases the lock in spite of KeepOnFailure. It is
// for a failure that has left what the lock protects in order.
func WithoutKeeping(cause error) error {
	if cause == nil {
		return nil
	}
	return notKept{cause}
}

type notKept struct{ error }

func (e notKept) Unwrap() error { return e.error }

// PreviousFailure returns the failure with which an earlier holder has released the lock, or nil.
func (g *Guard) PreviousFailure() *api.PreviousFailure { return g.state.previousFailure }

// failureText returns a text that the cluster accepts.
func failureText(cause error) string {
	isBreak := func(r rune) bool { return unicode.IsControl(r) || r == ' ' }
	text := strings.Join(strings.FieldsFunc(strings.ToValidUTF8(cause.Error(), "?"), isBreak), " ")
	return cmp.Or(strings.ToValidUTF8(text[:min(len(text), api.MaxFailureBytes)], ""), "failed")
}
