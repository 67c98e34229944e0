package client

import (
	"time"

	"lockd/internal/joblease"
)

// This file has what differs for the sessions of lockctl. Their contexts are marked by package joblease.

// renewEvery returns the time between two keepalives.
func (s *session) renewEvery() time.Duration {
	if s.isJob {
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
