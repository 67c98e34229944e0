package expiry

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/timekeeper"
	"lockd/fsm"
	"lockd/gate"
)

const (
	// MaxExpired bounds the timers that one log entry expires, so that it takes 1 ms, and 20 ms if every
	// session has gate.MaxAnswers answers.
	MaxExpired = 128
	// After an entry for left-over work, the leader pauses continuationPauses times as long as the entry
	// took, and maxContinuationPause at most: expiries wait meanwhile.
	continuationPauses   = 3
	maxContinuationPause = 200 * time.Millisecond
	// MaxAsked bounds the timers of one response to the next leader, which resumes them in about 10 ms.
	MaxAsked = 16_384
)

// Timers are those of one term. Any goroutine may call its methods.
type Timers struct {
	env     *env.Env
	replica *replica.Replica
	term    uint64
	// leading is done when the term is over.
	leading context.Context
	// changed holds a value when a timer was set.
	changed chan struct{}
	// expired is notified after each expiry that was applied.
	expired env.Notifier

	// mu guards keeper, which is nil until Start.
	mu     sync.Mutex
	keeper *timekeeper.Keeper
}

// New returns the timers of a term, which lasts until leading is done.
func New(leading context.Context, e *env.Env, r *replica.Replica, term uint64) *Timers {
	return &Timers{env: e, replica: r, term: term, leading: leading, changed: make(chan struct{}, 1)}
}

// Start starts every timer of the table. Entries that are applied meanwhile wait in Set. Only Set and
// Stop may be called before it.
func (t *Timers) Start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	view, _ := t.replica.FSM.View()
	now := t.env.Clock()
	t.keeper = timekeeper.New(now, t.env.Timing.Stall, view.Timers(gate.Wall(now.UnixMilli())))
}

// Set starts and stops the timers that an entry asks for.
func (t *Timers) Set(a *fsm.Applied) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.keeper == nil {
		return
	}
	now := t.env.Clock()
	for i := range a.Outcomes {
		for _, timer := range a.Outcomes[i].Timers {
			t.keeper.Set(timer, now)
		}
	}
	select {
	case t.changed <- struct{}{}:
	default:
	}
}

// Run proposes expiries until the term is over, but none while mayExpire returns false. One expiry is in
// flight at a time, and timers that come due meanwhile go into the next. An expiry that failed is
// proposed again unchanged. continuations counts those for work that the table had left over.
func (t *Timers) Run(mayExpire func() bool, continuations *atomic.Uint64) {
	var (
		tick      = t.env.Timing.Tick
		timer     = time.NewTimer(0)
		applied   = make(chan error, 1)
		expiry    timekeeper.Expiry
		inFlight  bool
		proposing sync.WaitGroup
	)
	defer proposing.Wait()
	defer timer.Stop()
	for {
		select {
		case <-t.leading.Done():
			return
		case <-timer.C:
		case <-t.changed:
		case err := <-applied:
			inFlight = false
			if err == nil {
				t.settle(expiry)
				expiry = timekeeper.Expiry{}
			}
		}
		if !mayExpire() {
			timer.Reset(tick)
			continue
		}
		t.mu.Lock()
		if expiry.Empty() {
			expiry = t.keeper.Due(t.env.Clock(), MaxExpired)
		}
		next, any := t.keeper.Next(t.env.Clock())
		t.mu.Unlock()
		if !expiry.Empty() && !inFlight {
			if inFlight = true; expiry.Unfinished {
				continuations.Add(1)
			}
			due := expiry
			proposing.Go(func() { applied <- t.expire(due) })
		}
		if !any {
			continue
		}
		if next > tick || inFlight {
			next = tick
		}
		timer.Reset(next)
	}
}

// expire commits the expiry, and pauses if that failed. It also pauses after work that the table had
// left over, longer on busy nodes, so that clients get most of their time.
func (t *Timers) expire(expiry timekeeper.Expiry) error {
	began, pause := t.env.Clock(), time.Duration(0)
	_, err := t.replica.CommitCommand(&gate.Command{Op: &gate.Expire{
		Term: t.term, Seen: expiry.Seen,
		Sessions: expiry.Sessions, Requests: expiry.Requests, Delays: expiry.Delays, Windows: expiry.Windows,
	}})
	if expiry.Unfinished = false; err != nil {
		t.env.Logger.Warn("expiry not applied", "term", t.term, "error", err)
		pause = t.env.Timing.RetryPause
	} else if expiry.Empty() {
		pause = min(continuationPauses*t.env.Clock().Sub(began), maxContinuationPause)
	}
	if pause > 0 {
		select {
		case <-t.leading.Done():
		case <-time.After(pause):
		}
	}
	return err
}

func (t *Timers) settle(expiry timekeeper.Expiry) {
	t.mu.Lock()
	t.keeper.Settle(expiry)
	t.mu.Unlock()
	t.expired.Notify()
}

// TTLLeft returns how much of the session's TTL is left.
func (t *Timers) TTLLeft(id gate.SessionID) (time.Duration, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.keeper.Left(id.Number, t.env.Clock())
}
