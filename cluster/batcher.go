package cluster

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/outcomes"
	"lockd/gate"
)

// proposal is one encoded command on its way into the log.
type proposal struct {
	command []byte
	// names counts its keys or references. Each costs the lock table as much as a small command.
	names int
	// forwarded says that another node sent the command; it is not forwarded again.
	forwarded bool
	// repeatable is as in isRepeatable. It is not set for a forwarded command.
	repeatable bool
	// tag identifies this attempt in the log, and term is the only one in which it may be applied.
	// They are zero below tagsLevel, and for a command of this node until it is sent.
	tag  outcomes.Tag
	term uint64
	// client is as in WithClient.
	client string
	// done receives the answer to the nth command of a batch, once. It must not
	// block. If the request is queued, done must register with answer.waits, or
	// cancel the reservation there.
	done  func(nth int, a attemptResult)
	nth   int
	state atomic.Int32
}

// The states of a proposal. A caller that gives up knows that the command was not
// applied only while the state is proposalQueued.
const (
	proposalQueued int32 = iota
	proposalSent
	proposalFinished
	proposalAbandoned
)

// attemptResult is what one attempt at a command came to: a result, or an error that wraps
// errNotApplied, ErrOutcomeUnknown, ErrOverloaded or ErrShuttingDown.
type attemptResult struct {
	result *gate.Result
	index  uint64
	// waits will have the late answer if the request is queued.
	waits *waitRegistry
	err   error
}

func (a *attemptResult) isQueued() bool { return a.err == nil && a.result.Code == gate.Queued }

// markSent reports whether the caller still wants the command to be sent.
func (p *proposal) markSent() bool {
	return p.state.CompareAndSwap(proposalQueued, proposalSent)
}

// finish delivers the answer, unless the caller has given up.
func (p *proposal) finish(a attemptResult) {
	if p.state.CompareAndSwap(proposalSent, proposalFinished) || p.state.CompareAndSwap(proposalQueued, proposalFinished) {
		p.done(p.nth, a)
	} else if a.isQueued() {
		a.waits.cancel(a.result.Request)
	}
}

// abandon gives up the proposal for the given reason and returns what is known about
// its command. It returns false if done is called instead.
func (p *proposal) abandon(reason error) (a attemptResult, abandoned bool) {
	if p.state.CompareAndSwap(proposalQueued, proposalAbandoned) {
		return attemptResult{err: fmt.Errorf("%w: %w", errNotApplied, reason)}, true
	}
	return attemptResult{err: fmt.Errorf("%w: %w", ErrOutcomeUnknown, reason)}, p.state.CompareAndSwap(proposalSent, proposalAbandoned)
}

// failAll finishes all proposals with the same error.
func failAll(batch []*proposal, err error) {
	for _, p := range batch {
		p.finish(attemptResult{err: err})
	}
}

// batcher queues commands and sends them in batches: as one log entry if this node
// leads, as one message to the leader if not. While as many batches are in flight as
// the leader takes, the next one fills up.
//
// Group commit makes the batches larger. Callers that repeat their request as soon as
// they are answered would otherwise fall into two groups that take turns, each with
// half of what an entry could carry. So a batch waits until most of the callers that
// were there when the last batch ended are back, but no longer than that batch took,
// and maxCommitDelay at most.
type batcher struct {
	clock func() time.Time
	// route returns where batches go at present; never nil.
	route func() *route
	// rerouted is notified whenever route may return something else.
	rerouted *notifier
	// grows reports whether an encoded command may let the lock table grow.
	grows func(command []byte) bool
	stop  <-chan struct{}

	mu     sync.Mutex
	queue  fairQueue
	closed bool
	// filled has a token once the queue has wanted commands, at least one.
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

// route leads to one leader as seen from this node, for as long as it leads.
type route struct {
	leader leaderRef
	// slots has a token for each batch in flight.
	slots chan struct{}
	// minCallers is how many callers must be missing for a batch to wait for them.
	minCallers int
	// send sends the batch. It calls done when the next batch may follow, before it
	// answers any command.
	send func(batch []*proposal, done func())
}

func newBatcher(clock func() time.Time, route func() *route, rerouted *notifier, grows func([]byte) bool, stop <-chan struct{}) *batcher {
	return &batcher{clock: clock, route: route, rerouted: rerouted, grows: grows, stop: stop, filled: make(chan struct{}, 1)}
}

// put queues the proposals in order. Those that have no room fail with ErrOverloaded, or with
// ErrShuttingDown if the node stops. A part of the queue is kept for commands that do not
// let the lock table grow: see openShare.
func (b *batcher) put(proposals ...*proposal) {
	rest, err := b.enqueue(proposals, openShare(MaxQueuedCommands), openShare(MaxQueuedBytes))
	if errors.Is(err, ErrOverloaded) {
		var urgent []*proposal
		for _, p := range rest {
			if b.grows(p.command) {
				p.finish(attemptResult{err: ErrOverloaded})
			} else {
				urgent = append(urgent, p)
			}
		}
		rest, err = b.enqueue(urgent, MaxQueuedCommands, MaxQueuedBytes)
	}
	failAll(rest, err)
}

// enqueue queues proposals until the queue has that many commands or bytes. It returns the
// others, and why.
func (b *batcher) enqueue(proposals []*proposal, commands, bytes int) (rest []*proposal, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return proposals, ErrShuttingDown
	}
	for i, p := range proposals {
		if !b.queue.hasRoom(p, commands, bytes) {
			rest, err = proposals[i:], ErrOverloaded
			break
		}
		b.queue.push(p)
	}
	if b.queue.commands >= b.wanted || b.queue.bytes >= MaxBatchBytes {
		select {
		case b.filled <- struct{}{}:
		default:
		}
	}
	return rest, err
}

// run sends batches until the node stops, then refuses the commands in the queue.
func (b *batcher) run() {
	defer b.close()
	for {
		select {
		case <-b.filled:
		case <-b.stop:
			return
		}
		for b.sendOne() {
		}
	}
}

// sendOne sends one batch. It returns false if the queue was empty or the node stops.
func (b *batcher) sendOne() bool {
	rerouted := b.rerouted.changed()
	to := b.route()
	select {
	case to.slots <- struct{}{}:
	case <-rerouted:
		return true
	case <-b.stop:
		return false
	}
	if !b.awaitCallers(to.minCallers, rerouted) {
		<-to.slots
		return true
	}
	batch := b.take()
	if len(batch) == 0 {
		<-to.slots
		return false
	}
	sent := b.clock()
	to.send(batch, sync.OnceFunc(func() {
		b.batchEnded(len(batch), b.clock().Sub(sent))
		<-to.slots
	}))
	return true
}

// awaitCallers delays the next batch as described at batcher. It returns false if the
// leader has changed or the node stops.
func (b *batcher) awaitCallers(minCallers int, rerouted <-chan struct{}) bool {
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
	case <-rerouted:
		return false
	case <-b.stop:
		return false
	}
}

// startDelay returns how long the next batch may wait, zero if it should go at once.
func (b *batcher) startDelay(minCallers int) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	missing := b.callers - b.inFlight
	wanted := min(missing-missing/8, MaxBatchCommands)
	delay := min(b.lastTook, maxCommitDelay)
	if missing < minCallers || delay == 0 || b.queue.commands == 0 || b.queue.commands >= wanted || b.queue.bytes >= MaxBatchBytes {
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
func (b *batcher) endDelay(timedOut bool) {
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
func (b *batcher) batchEnded(size int, took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.callers = max(b.inFlight+b.queue.commands, b.callers*7/8)
	b.lastTook = took
	b.inFlight -= size
}

// take returns the next batch, nil if the queue is empty. It counts as in flight.
func (b *batcher) take() []*proposal {
	b.mu.Lock()
	defer b.mu.Unlock()
	var batch []*proposal
	size, now := 0, b.clock()
	used := make(map[string]int) // of MaxBatchBytes, by client
	for b.queue.commands > 0 && len(batch) < MaxBatchCommands {
		p := b.queue.first()
		if used[p.client] >= b.clientShare() {
			// Clients take turns, so the others have had as many places. Other nodes have limited theirs.
			if !b.queue.skipToForwarded() {
				break
			}
			p = b.queue.first()
		}
		if len(batch) > 0 && size+len(p.command) > MaxBatchBytes {
			break
		}
		if p.client != "" && b.isContended(p.client, now) {
			used[p.client] += max(len(p.command), max(1, p.names)*(MaxBatchBytes/MaxBatchCommands))
		}
		b.queue.pop()
		if p.markSent() {
			batch = append(batch, p)
			size += len(p.command)
		}
	}
	b.inFlight += len(batch)
	return batch
}

// clientShare returns how many bytes of a batch one of several clients may fill.
func (b *batcher) clientShare() int {
	return int(MaxBatchBytes / batchShare * slowBatch / min(max(b.lastTook, slowBatch), 4*slowBatch))
}

// isContended notes a command of client, and reports whether others have sent some of late.
func (b *batcher) isContended(client string, now time.Time) bool {
	if b.lastClient != client && b.lastClient != "" {
		b.contended = now
	}
	b.lastClient = client
	return now.Sub(b.contended) < contentionLasts
}

func (b *batcher) close() {
	b.mu.Lock()
	var rest []*proposal
	for ; b.queue.commands > 0; b.queue.pop() {
		rest = append(rest, b.queue.first())
	}
	b.closed = true
	b.mu.Unlock()
	failAll(rest, ErrShuttingDown)
}
