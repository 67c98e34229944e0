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

// A report is what the program has said about its work when it releases a lock.
type report struct {
	kind reportKind
	// failure is set for the kind reportFailure.
	failure api.Failed
}

type reportKind uint8

const (
	reportUnclaimed reportKind = iota + 1
	reportSuccess
	reportFailure
	reportAbandoned
)

// unclaimedFailure is recorded for an unclaimed release of a lock that needs an outcome, and logUnclaimed is logged.
const (
	unclaimedFailure = "released without a claim of success"
	logUnclaimed     = "lockd: a lock with UntilSuccess or KeepOnFailure was " + unclaimedFailure +
		", which counts as a failure. Call Guard.Succeed when the work is done"
)

// A workOutcome is what a release tells the cluster about the work (rule 29): a success, or else Failed. The client
// never sends the zero value.
type workOutcome struct {
	success bool
	api.Failed
}

// unfinished is the outcome of a hold until a guard reports another.
var unfinished = workOutcome{Failed: api.Failed{Unfinished: true}}

// outcome decides what the cluster is told of a release (rule 29). lacksClaim says that the cluster records a failure
// only because no success was claimed. The caller must hold session.mu, and must have set g.err.
func (g *guardState) outcome(r report) (outcome workOutcome, lacksClaim bool) {
	switch {
	case r.kind == reportFailure:
		r.failure.Unfinished = r.failure.Unfinished || g.err != nil // the loss or Close has stopped the work
		return workOutcome{Failed: r.failure}, false
	case r.kind == reportSuccess && g.err == nil:
		return workOutcome{success: true}, false
	case r.kind == reportAbandoned, errors.Is(g.err, ErrLost):
		return unfinished, false
	case slices.ContainsFunc(g.holds, func(h *hold) bool { return h.needsOutcome }):
		// The client cannot leave this to the cluster: a node of 0.10.0 takes a release with a seq and no outcome for
		// a success.
		isLastGuard := slices.ContainsFunc(g.holds, func(h *hold) bool { return h.guards == 1 })
		return workOutcome{Failed: api.Failed{Failure: unclaimedFailure}}, isLastGuard
	}
	return unfinished, false
}

// Succeed releases the lock like Release, and records a success (rule 29), even if ctx is done. A deferred Release
// then changes nothing:
//
//	defer guard.Release(ctx)
//	if err := work(guard.Context()); err != nil {
//		return err
//	}
//	return guard.Succeed(ctx)
//
// It records no success, and returns ErrLost, ErrClosed or ErrReleased, if the lock was lost, the client was closed or
// the guard was released in another way. If other guards share the hold, the last one decides.
func (g *Guard) Succeed(ctx context.Context) error {
	err := g.release(ctx, report{kind: reportSuccess})
	g.state.s.mu.Lock()
	defer g.state.s.mu.Unlock()
	if g.state.firstRelease != reportSuccess {
		return errors.Join(fmt.Errorf("client: no success is recorded for %s: %w", g.state.names(), ErrReleased), err)
	}
	return err
}

// Fail is Release for work that has failed with cause. The history of the lock and its next holder get
// the type of cause, or the text of WithFailureText. A lock with KeepOnFailure is kept. With a nil cause, Fail
// is Succeed.
//
// If cause is context.Canceled, or ctx was cancelled, the failure does not count among a resource's failures in a
// row. An exceeded deadline does.
//
// If other guards share the hold, the last one decides.
func (g *Guard) Fail(ctx context.Context, cause error) error {
	if cause == nil {
		return g.Succeed(ctx)
	}
	return g.release(ctx, report{kind: reportFailure, failure: failureOf(ctx, cause)})
}

// failureOf survives a panic in the methods of cause, as with a nil pointer, so that the lock is still released.
func failureOf(ctx context.Context, cause error) (failed api.Failed) {
	defer func() {
		if panicked := recover(); panicked != nil {
			failed.Failure = oneLine(fmt.Sprintf("%T", cause))
		}
	}()
	failed.Unfinished = errors.Is(ctx.Err(), context.Canceled)
	failed.NoKeep = errors.As(cause, new(notKept))
	failed.Unfinished = failed.Unfinished || errors.Is(cause, context.Canceled)
	failed.Failure = oneLine(describe(cause))
	return failed
}

// Abandon is Release for work that has neither succeeded nor failed (rule 29). It records no failure, even with
// UntilSuccess or KeepOnFailure.
func (g *Guard) Abandon(ctx context.Context) error {
	return g.release(ctx, report{kind: reportAbandoned})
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

// WithFailureText gives a cause the text that the history of the lock and its next holder get. Without it, they get
// only the type of the cause, because its message may contain a secret. A nil cause stays nil.
func WithFailureText(cause error, text string) error {
	if cause == nil {
		return nil
	}
	return described{cause, text}
}

type described struct {
	error
	text string
}

func (e described) Unwrap() error { return e.error }

// describe returns the text of WithFailureText, or else the first type in the chain of cause that says something.
func describe(cause error) string {
	if d, ok := errors.AsType[described](cause); ok {
		return d.text
	}
	for ; cause != nil; cause = errors.Unwrap(cause) {
		name := fmt.Sprintf("%T", cause)
		_, isMark := cause.(notKept)
		if !isMark && !strings.HasPrefix(name, "*fmt.") && !strings.HasPrefix(name, "*errors.") {
			return name
		}
	}
	return "error"
}

// PreviousFailure returns why an earlier holder's work may be incomplete, or nil: that holder has failed or crashed,
// or its lock was broken. Previous tells a crash and a break from a failure.
func (g *Guard) PreviousFailure() *api.PreviousFailure { return g.state.previousFailure }

// oneLine returns a text that the cluster accepts as a failure.
func oneLine(failure string) string {
	isBreak := func(r rune) bool { return unicode.IsControl(r) || r == ' ' }
	text := strings.Join(strings.FieldsFunc(strings.ToValidUTF8(failure, "?"), isBreak), " ")
	return cmp.Or(strings.ToValidUTF8(text[:min(len(text), api.MaxFailureBytes)], ""), "failed")
}
