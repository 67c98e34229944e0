package cluster

import (
	"context"
	"sync"
	"time"
)

// A deadline returns when a wait that began at began is over, as far as is known now. It moves while
// the cluster makes progress, so a wait asks again when the time has come.
type deadline func(began time.Time) time.Time

// leaderDeadline is the deadline of a request that needs a leader but no disk: Timing.LeaderWait after
// the last sign of an election.
func (n *Node) leaderDeadline(began time.Time) time.Time {
	progress := began
	if n.isElecting() {
		progress = time.Now()
	} else if !n.currentLeader().isKnown() {
		progress = n.lastContact()
	} else if t := n.latestTerm.Load(); t != nil {
		progress = t.applied
	}
	timing := &n.config.Timing
	return began.Add(min(max(0, progress.Sub(began))+timing.LeaderWait, timing.longestWait()))
}

// answerDeadline is the deadline of a request that waits for disks: Timing.LeaderWait after the last
// sign of a leader or of an election.
func (n *Node) answerDeadline(began time.Time) time.Time {
	timing := &n.config.Timing
	return began.Add(min(max(timing.Answer, n.lastContact().Sub(began)+timing.LeaderWait), timing.longestWait()))
}

// lastContact returns until when this node has led, or has counted on a leader or a candidate.
func (n *Node) lastContact() time.Time {
	if state := n.transport.detector.State(); !state.IsWaiting() && n.leading.Load() == nil {
		return state.Until
	}
	return time.Now()
}

// isElecting reports whether an election is under way, or its winner does not serve yet.
func (n *Node) isElecting() bool {
	if l := n.leading.Load(); l != nil && !l.ready.Load() {
		return true
	}
	state, latest := n.transport.detector.State(), n.latestTerm.Load()
	return state.IsWaiting() && (latest == nil || latest.number < state.Term)
}

// limit returns a context that ends with ctx, or when a wait that begins now is over.
func (d deadline) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	l := new(limit)
	l.start(d, cancel)
	return ctx, func() {
		l.stop()
		cancel()
	}
}

// A limit calls a function when a deadline has passed.
type limit struct {
	mu      sync.Mutex
	timer   *time.Timer
	stopped bool
}

// start has expire called, on a goroutine of its own, when a wait that begins now is over.
func (l *limit) start(d deadline, expire func()) {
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

// stop prevents the call, unless it is under way.
func (l *limit) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	l.timer.Stop()
}
