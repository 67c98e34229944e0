package router

import (
	"sync"
	"time"

	"lockd/cluster/internal/env"
)

// A collector turns concurrent queries into batches: it fills the next batch while the last one is on its
// way. A query that comes alone is sent at once. It is safe for concurrent use.
//
// Many queries so share one message to the leader, one confirmation of its leadership and one goroutine.
// With 64 clients, that saves a third of the CPU time of a query over HTTP, and half over a stream (W4 of
// package bench).
type collector struct {
	// send sends a batch and returns when it is finished. It is called concurrently.
	send func([]Query)
	// spawn starts a goroutine. It returns false if the node shuts down.
	spawn func(func()) bool
	// maxBatch bounds the queries of a batch, and maxPending those of all unfinished batches.
	maxBatch, maxPending int
	// patience is how long a batch waits at most for the one before it. Without that bound, a query on a
	// long link would wait for two round trips.
	patience time.Duration

	mu sync.Mutex
	// last is the newest batch, nil if that is finished.
	last    *queryBatch
	pending int
}

type queryBatch struct {
	// collector.mu guards queries until isSent is set.
	queries  []Query
	isSent   bool
	finished chan struct{}
}

// add has the queries sent. It does not wait. If it cannot take all of them, it returns the others, and
// ErrOverloaded or ErrShuttingDown.
func (c *collector) add(queries ...Query) (refused []Query, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, query := range queries {
		if c.pending == c.maxPending {
			return queries[i:], env.ErrOverloaded
		}
		if before := c.last; before == nil || before.isSent || len(before.queries) == c.maxBatch {
			next := &queryBatch{finished: make(chan struct{})}
			if !c.spawn(func() { c.deliver(next, before) }) {
				return queries[i:], env.ErrShuttingDown
			}
			c.last = next
		}
		c.last.queries = append(c.last.queries, query)
		c.pending++
	}
	return nil, nil
}

func (c *collector) deliver(b, before *queryBatch) {
	if before != nil {
		select {
		case <-before.finished:
		case <-time.After(c.patience):
		}
	}
	c.mu.Lock()
	b.isSent = true
	c.mu.Unlock()

	c.send(b.queries)

	close(b.finished)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending -= len(b.queries); c.last == b {
		c.last = nil
	}
}
