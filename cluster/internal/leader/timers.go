package leader

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/compare"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/timekeeper"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/chans"
)

// timers are those of one term. A session does not expire before its TTL has passed since its last
// renewal, and is never reported alive once its expiry was proposed. Package timekeeper orders the
// deadlines; timers adds the goroutines and the log. Any goroutine may call its methods.
type timers struct {
	env     *env.Env
	replica *replica.Replica
	term    uint64
	// leading is done when the term is over.
	leading context.Context
	// changed holds a value when a timer was set.
	changed chan struct{}
	// expired is notified after each expiry that was applied.
	expired env.Notifier
	// resumed is set once the last leader has said what was left of its timers, or has failed to.
	resumed atomic.Bool

	// mu guards keeper, which is nil until start.
	mu     sync.Mutex
	keeper *timekeeper.Keeper
}

// start starts every timer of the table. Entries that are applied meanwhile wait in set. Only set and
// stop may be called before it.
func (t *timers) start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	view, _ := t.replica.View()
	now := t.env.Clock()
	t.keeper = timekeeper.New(now, t.env.Timing.Stall, view.Timers(t.env.ClusterClock.Wall()))
}

// set starts and stops the timers that an entry asks for.
func (t *timers) set(a *fsm.Applied) {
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
	chans.TrySend(t.changed, struct{}{})
}

// reset gives timers another remaining time.
func (t *timers) reset(changed iter.Seq[gate.Timer]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.env.Clock()
	for timer := range changed {
		t.keeper.Set(timer, now)
	}
	chans.TrySend(t.changed, struct{}{})
}

// run proposes expiries until the term is over, but none that could grant a request from a disputed table.
// One expiry is in flight at a time, and timers that come due meanwhile go into the next. An expiry that
// failed is proposed again unchanged. continuations counts those for work that the table had left over.
func (t *timers) run(tables *compare.Checker, continuations *atomic.Uint64) {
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
		if !tables.MayFreeLocks() {
			timer.Reset(tick)
			continue
		}
		t.mu.Lock()
		if expiry.Empty() {
			expiry = t.due()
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

// due returns the timers that are over. It postpones windows while the last leader may still report that they
// last longer than their dates say. It also does until a thaw, because a restore begins with one node's clock.
// The caller holds mu.
func (t *timers) due() timekeeper.Expiry {
	now := t.env.Clock()
	expiry := t.keeper.Due(now, MaxExpired)
	var delay time.Duration
	switch {
	case !t.resumed.Load():
		delay = t.env.Timing.Tick
	case len(expiry.Windows) > 0 && t.replica.Counters().IsFrozen():
		delay = clockCheck
	default:
		return expiry
	}
	for _, token := range expiry.Windows {
		t.keeper.Set(gate.Timer{Kind: gate.MinHold, ID: token, After: delay}, now)
	}
	expiry.Windows = nil
	return expiry
}

// expire commits the expiry, and pauses if that failed. It also pauses after work that the table had
// left over, longer on busy nodes, so that clients get most of their time.
func (t *timers) expire(expiry timekeeper.Expiry) error {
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
		chans.Sleep(t.leading, pause)
	}
	return err
}

func (t *timers) settle(expiry timekeeper.Expiry) {
	t.mu.Lock()
	t.keeper.Settle(expiry)
	t.mu.Unlock()
	t.expired.Notify()
}
