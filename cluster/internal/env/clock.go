package env

import (
	"sync"
	"sync/atomic"
	"time"

	"lockd/gate"
)

// ClusterClock is this node's copy of the clock that dates log entries (rule 11). It runs on the monotonic clock, so
// setting the machine's clock does not move it. Any goroutine may call its methods.
type ClusterClock struct {
	// Machine reads the wall clock of this machine. Only tests replace it, before the node starts.
	Machine   func() time.Time
	monotonic func() time.Time
	// steps is the table's Counters.ClockSteps.
	steps atomic.Int64

	mu sync.Mutex
	// last was right at the monotonic time lastAt.
	last   ClockReading
	lastAt time.Time
}

// A ClockReading is what nodes tell each other of the cluster's clock.
type ClockReading struct {
	// Term is that of the leader from which the reading comes. It is zero if the node has only its machine's clock.
	Term uint64 `json:"term"`
	// Steady is the time without the steps that are in the log. So it stays valid when the node applies another.
	Steady time.Time `json:"steady"`
	// Inherited is that of the next gate.StepClock.
	Inherited uint64 `json:"inherited,omitzero"`
}

// Read returns the present reading.
func (c *ClusterClock) Read() ClockReading {
	r, _ := c.read()
	return r
}

// read also returns the monotonic time of the reading.
func (c *ClusterClock) read() (ClockReading, time.Time) {
	c.mu.Lock()
	r, at := c.last, c.lastAt
	c.mu.Unlock()
	if r.Term == 0 {
		r.Steady = c.Machine().Round(0).Add(-c.Steps())
		return r, c.monotonic()
	}
	now := c.monotonic()
	r.Steady = r.Steady.Add(now.Sub(at))
	return r, now
}

// Now returns the cluster's time, without a monotonic reading.
func (c *ClusterClock) Now() time.Time { return c.Read().Steady.Add(c.Steps()) }

// Wall is Now for the lock table.
func (c *ClusterClock) Wall() gate.Wall { return gate.Wall(c.Now().UnixMilli()) }

// Steps returns the sum of the steps that this node has applied.
func (c *ClusterClock) Steps() time.Duration { return time.Duration(c.steps.Load()) * time.Millisecond }

// SetSteps must be called with the table's Counters.ClockSteps whenever that changes.
func (c *ClusterClock) SetSteps(sum gate.Wall) { c.steps.Store(int64(sum)) }

// Follow adopts a reading that was taken after the monotonic time asked, unless it is from an earlier term than the
// last. If the reading does not contradict this clock, the time stays, so that slow responses do not set it back.
func (c *ClusterClock) Follow(r ClockReading, asked time.Time) {
	own, now := c.read()
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Term == 0 || r.Term < c.last.Term {
		return
	}
	r.Steady = own.Steady.Add(Offset(own.Steady, r.Steady, now.Sub(asked)))
	c.last, c.lastAt = r, now
}

// Change lets the leader modify the present reading.
func (c *ClusterClock) Change(change func(*ClockReading)) {
	r, at := c.read()
	change(&r)
	c.Follow(r, at)
}

// Offset returns how far another clock, which was read up to age ago, is ahead of own. It is zero if the two may
// agree. Otherwise it errs towards the past, which ends nothing early.
func Offset(own, other time.Time, age time.Duration) time.Duration {
	offset := other.Sub(own)
	if -age <= offset && offset <= 0 {
		return 0
	}
	return offset
}
