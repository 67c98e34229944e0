package env

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockd/internal/waitgroup"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// MaxIDBytes bounds a member's id.
const MaxIDBytes = 64

// Env is the environment of one node. Its fields do not change, and any goroutine may call its methods.
type Env struct {
	ID     raft.ServerID
	Timing Timing
	// Clock measures durations, and ClusterClock gives dates.
	Clock        func() time.Time
	ClusterClock *ClusterClock
	Logger       hclog.Logger
	// Fatal has the process exit, because the node cannot go on safely. It may return.
	Fatal func(error)
	// Running is done once Stop was called.
	Running context.Context

	stop  context.CancelFunc
	loops waitgroup.Group
	tasks waitgroup.Group
}

// New returns the environment of a running node. onFatal is called once at most.
func New(id string, timing Timing, clock func() time.Time, logger hclog.Logger, onFatal func(error)) *Env {
	var once sync.Once
	e := &Env{ID: raft.ServerID(id), Timing: timing, Clock: clock, Logger: logger}
	e.ClusterClock = &ClusterClock{Machine: clock, monotonic: clock}
	e.Fatal = func(err error) { once.Do(func() { onFatal(err) }) }
	e.Running, e.stop = context.WithCancel(context.Background())
	return e
}

// Loop runs loop on a goroutine. loop must return when Running is done.
func (e *Env) Loop(loop func()) { e.loops.Go(loop) }

// Spawn runs task, which must return by itself, on a goroutine. It returns false if the shutdown has
// come too far for that.
func (e *Env) Spawn(task func()) bool { return e.tasks.Go(task) }

// Pause waits until changed is closed, for Timing.RetryPause at most. It returns the context's error
// or ErrShuttingDown.
func (e *Env) Pause(ctx context.Context, changed <-chan struct{}) error {
	select {
	case <-changed:
	case <-time.After(e.Timing.RetryPause):
	case <-ctx.Done():
		return ctx.Err()
	case <-e.Running.Done():
		return ErrShuttingDown
	}
	return nil
}

// Stop cancels Running.
func (e *Env) Stop() { e.stop() }

// Wait waits for the loops, then for calls, which may still spawn tasks, and then for the tasks.
func (e *Env) Wait(ctx context.Context, calls *waitgroup.Group) error {
	if err := e.loops.Wait(ctx); err != nil {
		return fmt.Errorf("loops: %w", err)
	}
	if err := calls.Wait(ctx); err != nil {
		return fmt.Errorf("calls: %w", err)
	}
	if err := e.tasks.Wait(ctx); err != nil {
		return fmt.Errorf("proposals: %w", err)
	}
	return nil
}

// Unreserved returns the part of a limit that every command and read can use. The rest is reserved for
// keepalives and for commands that do not let the lock table grow. So a client that floods the cluster
// with acquires does not make others lose their locks, or keep them from releasing.
func Unreserved(limit int) int { return limit - limit/4 }
