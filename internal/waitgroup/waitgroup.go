package waitgroup

import (
	"context"
	"sync"
)

// Group counts calls in progress. The zero value is ready to use. All methods may
// be called from any goroutine.
type Group struct {
	mu    sync.Mutex
	count int
	// idle is nil until the group is closed. It is closed when the count is then zero.
	idle chan struct{}
}

// Add counts one more call, which must end with Done. It returns false, and counts
// nothing, once the group is closed.
func (g *Group) Add() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.idle != nil {
		return false
	}
	g.count++
	return true
}

// Go runs f in a goroutine that counts as a call. It returns false, and runs nothing, once the group
// is closed.
func (g *Group) Go(f func()) bool {
	if !g.Add() {
		return false
	}
	go func() {
		defer g.Done()
		f()
	}()
	return true
}

// Done ends a call for which Add returned true.
func (g *Group) Done() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.count--
	if g.count < 0 {
		panic("waitgroup: Done without Add")
	}
	if g.count == 0 && g.idle != nil {
		close(g.idle)
	}
}

// IsIdle reports whether no call is in progress.
func (g *Group) IsIdle() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.count == 0
}

// Close makes every further Add return false. It may be called more than once.
func (g *Group) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.idle != nil {
		return
	}
	g.idle = make(chan struct{})
	if g.count == 0 {
		close(g.idle)
	}
}

// Wait closes the group and waits until every call is done. It returns the
// context's error if that ends first.
func (g *Group) Wait(ctx context.Context) error {
	g.Close()
	select {
	case <-g.idle:
		return nil
	case <-ctx.Done():
	}
	select {
	case <-g.idle:
		return nil
	default:
		return ctx.Err()
	}
}
