package patience

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// Timeout cancels a context. Its methods may be called from any goroutine, and on nil.
type Timeout struct {
	grace time.Duration
	// outer is the Timeout of the parent context, or nil.
	outer *Timeout

	mu    sync.Mutex
	end   time.Time
	timer *time.Timer
}

type contextKey struct{}

// WithTimeout returns a context that is done after first, or grace after the latest progress if
// that is later. It is done after limit in any case, and reports that time as its deadline. After
// either timeout, its cause is context.DeadlineExceeded.
func WithTimeout(ctx context.Context, first, grace, limit time.Duration) (context.Context, context.CancelFunc) {
	t := &Timeout{grace: grace, outer: From(ctx), end: time.Now().Add(first)}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, contextKey{}, t), limit)
	ctx, expire := context.WithCancelCause(ctx)
	t.timer = time.AfterFunc(first, func() { expire(context.DeadlineExceeded) })
	return ctx, func() {
		cancel()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.timer.Stop()
	}
}

// From returns the Timeout of ctx, or nil.
func From(ctx context.Context) *Timeout {
	t, _ := ctx.Value(contextKey{}).(*Timeout)
	return t
}

// Progress records that the cluster was working on a command at that time. It also extends the
// timeouts of the parent contexts.
func (t *Timeout) Progress(at time.Time) {
	for ; t != nil; t = t.outer {
		t.mu.Lock()
		if end := at.Add(t.grace); end.After(t.end) && t.timer.Stop() {
			t.end = end
			t.timer.Reset(time.Until(end))
		}
		t.mu.Unlock()
	}
}

type fixedKey struct{}

// WithFixedTimeout is context.WithTimeout for a timeout that a user has chosen. No progress extends it.
func WithFixedTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithValue(ctx, fixedKey{}, true), timeout)
}

// IsSet reports whether ctx has a timeout of this package. The client then adds none of its own.
func IsSet(ctx context.Context) bool { return From(ctx) != nil || ctx.Value(fixedKey{}) != nil }

// Read reads from conn, and fails after timeout without a byte. It sets two deadlines in turn: if this process
// was suspended, the first expires before the bytes that arrived meanwhile can be read.
func Read(conn net.Conn, b []byte, timeout time.Duration) (n int, err error) {
	for range 2 {
		if err = conn.SetReadDeadline(time.Now().Add(timeout / 2)); err != nil {
			return 0, err
		}
		if n, err = conn.Read(b); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return n, err
}
