package client

import (
	"errors"
	"net/http"
	"time"

	"lockd/client/internal/wire"
)

// traffic tells whether a client sends so many requests that forwarding them to the leader matters.
type traffic struct {
	// requests counts those since the time since.
	requests         int
	since, busyUntil time.Time
	// slow counts the slow requests in a row, and respondedAt is when the last counted response came.
	slow        int
	respondedAt time.Time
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

// countResponse detects a caller that loops at a node too far away for busyRequests. It ignores requests that
// overlap, because a failover or a batch of grants delays many at once.
func (t *traffic) countResponse(began, now time.Time) {
	if began.Before(t.respondedAt) {
		return
	}
	switch {
	case now.Sub(began) <= slowTime:
		t.slow = 0
	case began.Sub(t.respondedAt) >= slowPause:
		t.slow = 1
	default:
		t.slow++
	}
	t.respondedAt = now
	if t.slow >= slowRequests {
		t.busyUntil = now.Add(busyTime)
	}
}

func (t *traffic) isBusy(now time.Time) bool { return now.Before(t.busyUntil) }

// wasQueued reports whether an acquire has spent its time in a lock's queue, which says nothing about the link. A grant
// after a wait needs no such check, because its release follows.
func wasQueued(response *wire.Response, err error) bool {
	refusal, isRefused := errors.AsType[*Error](err)
	return response.Status == http.StatusAccepted || isRefused && refusal.Problem.WaitedMS != nil
}
