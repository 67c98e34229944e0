package client

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"unicode"

	"lockd/api"
)

// Fail is Release for work that has failed with cause. The history of the lock and its next holder get
// the text of cause, so it must contain no secret. A lock with KeepOnFailure is kept. With a nil cause, Fail
// is Release, so that a function can defer it:
//
//	defer func() { err = errors.Join(err, guard.Fail(ctx, err)) }()
//
// If other guards share the hold, the last one decides. A cluster below level 3 only releases the lock.
func (g *Guard) Fail(ctx context.Context, cause error) error {
	if cause == nil {
		return g.Release(ctx)
	}
	return g.release(ctx, api.Failed{Failure: failureText(cause), NoKeep: errors.As(cause, new(notKept))})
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

// PreviousFailure returns the failure with which the last holder has released the lock, or nil.
func (g *Guard) PreviousFailure() *api.PreviousFailure { return g.state.previousFailure }

// failureText returns a text that the cluster accepts.
func failureText(cause error) string {
	isBreak := func(r rune) bool { return unicode.IsControl(r) || r == ' ' }
	text := strings.Join(strings.FieldsFunc(strings.ToValidUTF8(cause.Error(), "?"), isBreak), " ")
	return cmp.Or(strings.ToValidUTF8(text[:min(len(text), api.MaxFailureBytes)], ""), "failed")
}
