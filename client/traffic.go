package client

import "time"

// traffic tells whether a client sends so many requests that forwarding them to the leader matters.
type traffic struct {
	// requests counts those since the time since.
	requests         int
	since, busyUntil time.Time
}

func (t *traffic) count(now time.Time) {
	if now.Sub(t.since) > busyWindow {
		t.since, t.requests = now, 0
	}
	t.requests++
	if t.requests >= busyRequests {
		t.busyUntil = now.Add(busyTime)
	}
}

func (t *traffic) isBusy(now time.Time) bool { return now.Before(t.busyUntil) }
