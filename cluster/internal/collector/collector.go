package collector

import (
	"sync"
	"time"

	"lockd/cluster/internal/env"
)

// Config configures a Collector. All fields are required.
type Config[T any] struct {
	// Send sends a batch and returns when it is finished. It is called concurrently.
	Send func(batch []T)
	// Spawn starts a goroutine. It returns false if the node shuts down.
	Spawn func(func()) bool
	// MaxBatch bounds the calls of a batch, and MaxPending those of all unfinished batches.
	MaxBatch, MaxPending int
	// Patience is how long a batch waits at most for the one before it. Without that bound, a call on a
	// long link would wait for two round trips.
	Patience time.Duration
}

// A Collector fills the next batch while the last one is on its way. It is safe for concurrent use.
type Collector[T any] struct {
	config Config[T]

	mu sync.Mutex
	// last is the newest batch, nil if that is finished.
	last    *batch[T]
	pending int
}

type batch[T any] struct {
	// Collector.mu guards calls until isSent is set.
	calls    []T
	isSent   bool
	finished chan struct{}
}

// New returns a Collector.
func New[T any](config Config[T]) *Collector[T] { return &Collector[T]{config: config} }

// Add has the calls sent. It does not wait. If it cannot take all of them, it returns the others, and
// ErrOverloaded or ErrShuttingDown.
func (c *Collector[T]) Add(calls ...T) (refused []T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, call := range calls {
		if c.pending == c.config.MaxPending {
			return calls[i:], env.ErrOverloaded
		}
		if before := c.last; before == nil || before.isSent || len(before.calls) == c.config.MaxBatch {
			next := &batch[T]{finished: make(chan struct{})}
			if !c.config.Spawn(func() { c.send(next, before) }) {
				return calls[i:], env.ErrShuttingDown
			}
			c.last = next
		}
		c.last.calls = append(c.last.calls, call)
		c.pending++
	}
	return nil, nil
}

func (c *Collector[T]) send(b, before *batch[T]) {
	if before != nil {
		timer := time.NewTimer(c.config.Patience)
		select {
		case <-before.finished:
		case <-timer.C:
		}
		timer.Stop()
	}
	c.mu.Lock()
	b.isSent = true
	c.mu.Unlock()

	c.config.Send(b.calls)

	close(b.finished)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending -= len(b.calls); c.last == b {
		c.last = nil
	}
}
