package batcher

import (
	"slices"
	"sync"
	"time"
)

// A Window bounds the batches that are in flight to one leader. Each leader needs a new one, so that
// the batches that a lost leader never answers do not hold up the next.
type Window struct {
	// slots holds a value for each batch in flight.
	slots chan struct{}
	// minCallers is how many callers must be missing for a batch to wait for them.
	minCallers int
}

// NewWindow returns a window for entries of this node's own log if it leads, else for messages to
// the leader.
func NewWindow(leads bool) *Window {
	if leads {
		return &Window{slots: make(chan struct{}, MaxEntriesInFlight), minCallers: minLeaderCallers}
	}
	return &Window{slots: make(chan struct{}, MaxFramesInFlight), minCallers: minFollowerCallers}
}

// A Batch is some proposals that become one log entry, or one message to the leader. The caller of
// Batcher.Next must Release it, and have each proposal finished.
type Batch struct {
	Proposals []*Proposal

	from   *Batcher
	window *Window
	// size is the number of proposals at the time taken, when the batch left the queue.
	size     int
	taken    time.Time
	released sync.Once

	tracking
}

// Release lets the next batch follow. Call it before the proposals get their results, so that the
// Batcher counts their callers. Only the first call has an effect.
func (b *Batch) Release() {
	b.released.Do(func() {
		b.from.batchEnded(b.size, b.from.clock().Sub(b.taken))
		<-b.window.slots
	})
}

// Refuse fails the proposals for which refusal returns an error, and removes them from the batch. It
// must not be called after Tracker.Track.
func (b *Batch) Refuse(refusal func(*Proposal) error) {
	b.Proposals = slices.DeleteFunc(b.Proposals, func(p *Proposal) bool {
		err := refusal(p)
		if err != nil {
			p.Finish(Result{Err: err})
		}
		return err != nil
	})
}

// Fail releases the batch, and finishes all its proposals with err.
func (b *Batch) Fail(err error) {
	b.Release()
	FailAll(b.Proposals, err)
}
