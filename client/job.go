package client

import (
	"context"
	"sync"
	"time"

	"lockd/internal/chans"
	"lockd/internal/joblease"
)

// This file has what differs for the sessions of lockctl. Their contexts are marked by package joblease. After an
// outage that a job must survive, about a second of its lease is left.

// isJob reports whether lockctl has opened the session.
func (s *session) isJob() bool { return joblease.IsMarked(s.ctx) }

// renewEvery returns the time between two keepalives.
func (s *session) renewEvery() time.Duration {
	if s.isJob() {
		return joblease.RenewEvery(s.ttl)
	}
	return s.ttl / 3
}

// lifeLeft returns how long the session lasts without another keepalive. A job that has ended needs no time to
// stop, so its release may use the margin, too.
func (s *session) lifeLeft() time.Duration {
	if s.jobHasEnded.Load() {
		return s.leaseLeft() + s.margin
	}
	return s.leaseLeft()
}

// probeRepeatedly is probe for a keepalive that cannot wait for TCP to send a lost packet again. It begins
// another probe in each jobRetry, and keeps the earlier ones, which may only be slow.
func (c *Client) probeRepeatedly(ctx context.Context, at *node) probed {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := make(chan probed, 1)
	for again := time.Tick(jobRetry); ; {
		probes.Go(func() { chans.TrySend(first, c.probe(ctx, at, true)) })
		select {
		case result := <-first:
			return result
		case <-again:
		}
	}
}
