package chans

import (
	"context"
	"time"
)

// TrySend sends value unless c is full.
func TrySend[T any](c chan<- T, value T) {
	select {
	case c <- value:
	default:
	}
}

// Send sends the value, unless ctx is done first.
func Send[T any](ctx context.Context, c chan<- T, value T) {
	select {
	case c <- value:
	case <-ctx.Done():
	}
}

// Await receives from c and returns true, or returns false when ctx is done. If both are ready,
// it may do either.
func Await[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// Sleep returns true after d, or false when ctx is done.
func Sleep(ctx context.Context, d time.Duration) bool { return Await(ctx, time.After(d)) }
