package router

import (
	"context"
	"sync"
	"time"
)

// A Deadline returns when a wait that began at began is over, as far as is known now. It moves while
// the cluster makes progress, so a wait asks again when the time has come.
type Deadline func(began time.Time) time.Time

// LeaderDeadline is the deadline of a request that needs a leader but no disk: Timing.LeaderWait after
// the last sign of an election.
func (r *Router) LeaderDeadline(began time.Time) time.Time {
	progress := began
	if r.IsElecting() {
		progress = time.Now()
	} else if !r.Leader().IsKnown() {
		progress = r.lastContact()
	} else if t := r.replica.LatestTerm(); t != nil {
		progress = t.Applied
	}
	timing := &r.env.Timing
	return began.Add(min(max(0, progress.Sub(began))+timing.LeaderWait, timing.LongestWait()))
}

// AnswerDeadline is the deadline of a request that waits for disks: Timing.LeaderWait after the last
// sign of a leader or of an election.
func (r *Router) AnswerDeadline(began time.Time) time.Time {
	timing := &r.env.Timing
	return began.Add(min(max(timing.Answer, r.lastContact().Sub(began)+timing.LeaderWait), timing.LongestWait()))
}

// lastContact returns until when this node has led, or has counted on a leader or a candidate.
func (r *Router) lastContact() time.Time {
	if state := r.replica.Contact(); !state.IsWaiting() && r.leadership.Current() == nil {
		return state.Until
	}
	return time.Now()
}

// IsElecting reports whether an election is under way, or its winner does not serve yet.
func (r *Router) IsElecting() bool {
	if l := r.leadership.Current(); l != nil && !l.IsReady() {
		return true
	}
	state, latest := r.replica.Contact(), r.replica.LatestTerm()
	return state.IsWaiting() && (latest == nil || latest.Number < state.Term)
}

// Limit returns a context that is done with ctx, or when a wait that begins now is over.
func (d Deadline) Limit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	l := new(Timer)
	l.Start(d, cancel)
	return ctx, func() {
		l.Stop()
		cancel()
	}
}

// A Timer calls a function when a deadline has passed.
type Timer struct {
	mu      sync.Mutex
	timer   *time.Timer
	stopped bool
}

// Start has expire called, on a goroutine of its own, when a wait that begins now is over.
func (l *Timer) Start(d Deadline, expire func()) {
	began := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timer = time.AfterFunc(d(began).Sub(began), func() {
		left := time.Until(d(began))
		l.mu.Lock()
		stopped := l.stopped
		if !stopped && left > 0 {
			l.timer.Reset(left)
		}
		l.mu.Unlock()
		if !stopped && left <= 0 {
			expire()
		}
	})
}

// Stop prevents the call, unless it is under way.
func (l *Timer) Stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	l.timer.Stop()
}
