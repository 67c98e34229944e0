package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"lockd/client/internal/wire"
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
	return s.pace / 3
}

// lifeLeft returns how long the session lasts without another keepalive. A job that has ended needs no time to
// stop, so its release may use the margin, too.
func (s *session) lifeLeft() time.Duration {
	if s.jobHasEnded.Load() {
		return s.leaseLeft() + s.margin
	}
	return s.leaseLeft()
}

// probeRepeatedly is probe for a keepalive that cannot wait for TCP to send a lost packet again. It keeps the first
// probe, which may only be slow, and adds a short-lived one in each jobRetry.
//
// It adds none once a connection is made, because each handshake makes a slow node slower. The exception is one probe
// at the time last: a proxy may have accepted the connection during the outage, and never serve it.
func (c *Client) probeRepeatedly(ctx context.Context, at *node, last time.Time) probed {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var isConnected atomic.Bool
	ctx = wire.OnConnect(ctx, func() { isConnected.Store(true) })
	results := make(chan probed, 1)
	probes.Go(func() { chans.TrySend(results, c.probe(ctx, at, true, 0)) })
	probeAgain := func() {
		dialing, stop := context.WithCancel(ctx) // with a deadline, the dial could fail before dialing.Err is set
		defer stop()
		defer time.AfterFunc(jobRetry, stop).Stop()
		response, err := c.wire.Probe(wire.DialWithin(ctx, dialing), at.route, true, 0)
		if err == nil || dialing.Err() == nil { // a dial that was cut short says nothing about the node
			chans.TrySend(results, c.judgeProbe(ctx, at, response, err))
		}
	}
	var lastDue <-chan time.Time
	if time.Now().Before(last) {
		lastDue = time.After(time.Until(last))
	}
	for again := time.Tick(jobRetry); ; {
		select {
		case result := <-results:
			return result
		case <-again:
			if !isConnected.Load() {
				probes.Go(probeAgain)
			}
		case <-lastDue:
			if isConnected.Load() {
				probes.Go(probeAgain)
			}
		}
	}
}
