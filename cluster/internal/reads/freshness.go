package reads

import (
	"sync"
	"time"
)

// Freshness tracks the latest time at which this node's table was the cluster's
// latest. A follower whose leader said at some time "committed up to i" has, once i
// is applied, everything that was committed then. Contact with the leader is not
// enough: heartbeats may arrive while entries do not.
type Freshness struct {
	// term and applied return this node's own.
	term    func() uint64
	applied func() uint64

	mu     sync.Mutex
	latest time.Time
	// pending becomes the latest time once commit is applied.
	pending time.Time
	commit  uint64
}

// Heard records a message of a leader that arrived now. Messages without a commit
// index, and those of former leaders, do not count.
func (f *Freshness) Heard(term, commit uint64, now time.Time) {
	if commit == 0 || term < f.term() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.update()
	if f.pending.IsZero() {
		f.pending, f.commit = now, commit
	}
}

// Confirmed records that this node led until that time.
func (f *Freshness) Confirmed(until time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if until.After(f.latest) {
		f.latest = until
	}
}

// update accepts the pending time if its entries are applied; f.mu is held.
func (f *Freshness) update() {
	if f.pending.IsZero() || f.applied() < f.commit {
		return
	}
	if f.pending.After(f.latest) {
		f.latest = f.pending
	}
	f.pending = time.Time{}
}

// At returns the latest time, zero if none is known.
func (f *Freshness) At() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.update()
	return f.latest
}
