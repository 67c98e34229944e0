package replica

import (
	"sync"
	"time"
)

// CurrentAt returns the latest time at which this node's table was the cluster's latest, zero if none
// is known. While the node leads, its term knows a later one.
func (r *Replica) CurrentAt() time.Time { return r.freshness.at() }

// WasCurrentAt records that the table contains all that was committed at that time.
func (r *Replica) WasCurrentAt(at time.Time) { r.freshness.confirmed(at) }

// freshness tracks the latest time at which this node's table was the cluster's
// latest. A follower whose leader said at some time "committed up to i" has, once i
// is applied, everything that was committed then. Contact with the leader is not
// enough: heartbeats may arrive while entries do not.
type freshness struct {
	// term returns this node's own. applied returns the last entry in its table, and the latest term
	// that has begun there.
	term    func() uint64
	applied func() (index, term uint64)

	mu     sync.Mutex
	latest time.Time
	// pending becomes the latest time once commit is applied, and the first command of commitTerm. Before
	// that command, a new leader may not know all that is committed.
	pending            time.Time
	commit, commitTerm uint64
}

// heard records a message of a leader that arrived now. Messages without a commit
// index, and those of former leaders, do not count.
func (f *freshness) heard(term, commit uint64, now time.Time) {
	if commit == 0 || term < f.term() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.update()
	if f.pending.IsZero() {
		f.pending, f.commit, f.commitTerm = now, commit, term
	}
}

// confirmed records that the table contains all that was committed at that time.
func (f *freshness) confirmed(until time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if until.After(f.latest) {
		f.latest = until
	}
}

// update accepts the pending time if its entries are applied; f.mu is held.
func (f *freshness) update() {
	if f.pending.IsZero() {
		return
	}
	if index, term := f.applied(); index < f.commit || term < f.commitTerm {
		return
	}
	if f.pending.After(f.latest) {
		f.latest = f.pending
	}
	f.pending = time.Time{}
}

// at returns the latest time, zero if none is known.
func (f *freshness) at() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.update()
	return f.latest
}
