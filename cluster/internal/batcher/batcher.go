package batcher

import (
	"errors"
	"sync"
	"time"

	"lockd/cluster/internal/env"
	"lockd/gate"
	"lockd/internal/chans"
)

// Batcher queues commands and hands them out in batches. While as many batches are in flight as
// the leader takes, the next one fills up.
//
// Group commit makes the batches larger. Callers that repeat their request as soon as
// they are answered would otherwise fall into two groups that take turns, each with
// half of what an entry could carry. So a batch waits until most of the callers that
// were there when the last batch ended are back, but no longer than that batch took,
// and maxCommitDelay at most.
type Batcher struct {
	clock func() time.Time
	// grows reports whether a command may let the lock table grow.
	grows func(*gate.Command) bool
	stop  <-chan struct{}

	mu     sync.Mutex
	queue  fairQueue
	closed bool
	// filled holds a value once the queue contains wanted commands, at least one.
	filled chan struct{}
	wanted int
	// inFlight is the number of commands that were sent and have no answer.
	inFlight int
	// callers is the recent number of commands in flight or queued.
	callers int
	// lastTook is how long the last batch took.
	lastTook time.Duration
	// lastClient sent the last command of this node's own clients. contended is when it followed another.
	lastClient string
	contended  time.Time
}

// New returns an empty Batcher. The parameters are described at its fields.
func New(clock func() time.Time, grows func(*gate.Command) bool, stop <-chan struct{}) *Batcher {
	return &Batcher{clock: clock, grows: grows, stop: stop, filled: make(chan struct{}, 1)}
}

// Put queues the proposals in order. Those that have no room fail with ErrOverloaded, or with
// ErrShuttingDown if the node stops. A part of the queue is reserved for commands that do not
// let the lock table grow.
func (b *Batcher) Put(proposals ...*Proposal) {
	rest, err := b.enqueue(proposals, env.Unreserved(MaxQueuedCommands), env.Unreserved(MaxQueuedBytes))
	if errors.Is(err, env.ErrOverloaded) {
		var urgent []*Proposal
		for _, p := range rest {
			if b.grows(p.Command) {
				p.Finish(Result{Err: env.ErrOverloaded})
			} else {
				urgent = append(urgent, p)
			}
		}
		rest, err = b.enqueue(urgent, MaxQueuedCommands, MaxQueuedBytes)
	}
	FailAll(rest, err)
}

// enqueue queues proposals until the queue has that many commands or bytes. It returns the
// others, and why.
func (b *Batcher) enqueue(proposals []*Proposal, commands, bytes int) (rest []*Proposal, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return proposals, env.ErrShuttingDown
	}
	for i, p := range proposals {
		if !b.queue.hasRoom(p, commands, bytes) {
			rest, err = proposals[i:], env.ErrOverloaded
			break
		}
		b.queue.push(p)
	}
	if b.queue.commands >= b.wanted || b.queue.bytes >= MaxBytes {
		chans.TrySend(b.filled, struct{}{})
	}
	return rest, err
}

// Await waits until commands were queued. It returns false when the node stops. Only one goroutine may
// call Await and Next.
func (b *Batcher) Await() bool {
	select {
	case <-b.filled:
		return true
	case <-b.stop:
		return false
	}
}

// Next returns the next batch once the window has room for it, or nil if leaderChanged is closed first.
// more is false if the queue was empty or the node stops: the caller must then go back to Await.
func (b *Batcher) Next(w *Window, leaderChanged <-chan struct{}) (batch *Batch, more bool) {
	select {
	case w.slots <- struct{}{}:
	case <-leaderChanged:
		return nil, true
	case <-b.stop:
		return nil, false
	}
	if !b.awaitCallers(w.minCallers, leaderChanged) {
		<-w.slots
		return nil, true
	}
	proposals := b.take()
	if len(proposals) == 0 {
		<-w.slots
		return nil, false
	}
	return &Batch{Proposals: proposals, from: b, window: w, size: len(proposals), taken: b.clock()}, true
}

// awaitCallers delays the next batch as described at Batcher. It returns false if the
// leader has changed or the node stops.
func (b *Batcher) awaitCallers(minCallers int, leaderChanged <-chan struct{}) bool {
	delay := b.startDelay(minCallers)
	if delay == 0 {
		return true
	}
	timer := time.NewTimer(delay)
	defer timer.Stop()
	timedOut := false
	defer func() { b.endDelay(timedOut) }()
	select {
	case <-b.filled:
		return true
	case <-timer.C:
		timedOut = true
		return true
	case <-leaderChanged:
		return false
	case <-b.stop:
		return false
	}
}

// startDelay returns how long the next batch may wait, zero if it should go at once.
func (b *Batcher) startDelay(minCallers int) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	missing := b.callers - b.inFlight
	wanted := min(missing-missing/8, MaxCommands)
	delay := min(b.lastTook, maxCommitDelay)
	isFull := b.queue.commands >= wanted || b.queue.bytes >= MaxBytes
	if missing < minCallers || delay == 0 || b.queue.commands == 0 || isFull {
		return 0
	}
	b.wanted = wanted
	select {
	case <-b.filled: // from a put before this delay
	default:
	}
	return delay
}

// endDelay ends the delay. If it timed out, the missing callers are gone.
func (b *Batcher) endDelay(timedOut bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wanted = 0
	if timedOut {
		b.callers = b.inFlight + b.queue.commands
	}
}

// batchEnded records that a batch of size commands, which took that long, is about to
// be answered. Several batches may be answered at about the same time; only the first
// of them sees all callers, hence the slow decrease.
func (b *Batcher) batchEnded(size int, took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.callers = max(b.inFlight+b.queue.commands, b.callers*7/8)
	b.lastTook = took
	b.inFlight -= size
}

// take returns the next batch, nil if the queue is empty. It counts as in flight.
func (b *Batcher) take() []*Proposal {
	b.mu.Lock()
	defer b.mu.Unlock()
	var batch []*Proposal
	size, now := 0, b.clock()
	used := make(map[string]int) // of MaxBytes, by client
	for b.queue.commands > 0 && len(batch) < MaxCommands {
		p := b.queue.first()
		if used[p.Client] >= b.clientShare() {
			// Clients take turns, so the others have had as many places. Other nodes have limited theirs.
			if !b.queue.skipToForwarded() {
				break
			}
			p = b.queue.first()
		}
		if len(batch) > 0 && size+len(p.Encoded) > MaxBytes {
			break
		}
		if p.Client != "" && b.isContended(p.Client, now) {
			used[p.Client] += max(len(p.Encoded), max(1, p.names())*(MaxBytes/MaxCommands))
		}
		b.queue.pop()
		if p.markSent() {
			batch = append(batch, p)
			size += len(p.Encoded)
		}
	}
	b.inFlight += len(batch)
	return batch
}

// clientShare returns how many bytes of a batch one of several clients may fill.
func (b *Batcher) clientShare() int {
	return int(MaxBytes / batchShare * slowBatch / min(max(b.lastTook, slowBatch), 4*slowBatch))
}

// isContended notes a command of client, and reports whether others have sent some of late.
func (b *Batcher) isContended(client string, now time.Time) bool {
	if b.lastClient != client && b.lastClient != "" {
		b.contended = now
	}
	b.lastClient = client
	return now.Sub(b.contended) < contentionLasts
}

// Close fails the commands in the queue, and all later ones, with ErrShuttingDown.
func (b *Batcher) Close() {
	b.mu.Lock()
	var rest []*Proposal
	for ; b.queue.commands > 0; b.queue.pop() {
		rest = append(rest, b.queue.first())
	}
	b.closed = true
	b.mu.Unlock()
	FailAll(rest, env.ErrShuttingDown)
}
