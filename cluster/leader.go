package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/outcomes"
	"lockd/cluster/readindex"
	"lockd/cluster/timekeeper"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// leaderState is what this node keeps in memory while it leads. It lasts for one term.
type leaderState struct {
	node *Node
	term uint64
	// lost is closed when the term ends.
	lost chan struct{}
	// ready is set once the table has every entry of earlier terms.
	ready     atomic.Bool
	readIndex *readindex.Confirmer
	// waits has the late answers of the requests that are queued in this term.
	waits    *waitRegistry
	progress progress
	// surveyed is closed once it is known which members are alive.
	surveyed       chan struct{}
	membersChanged chan struct{}
	// fences has, by origin, the last number of the commands that are refused from now on.
	// Node.appending guards it.
	fences map[uint64]uint64

	// mu guards timers, which is nil until the leader is ready.
	mu            sync.Mutex
	timers        *timekeeper.Keeper
	timersChanged chan struct{}
	// settled is closed once the timers have gone on, for minTermTime, from where those of the
	// last leader stopped.
	settled chan struct{}
	// shortUntil and fullUntil are until when a member's memory counts as MemoryShort or
	// MemoryFull; nil if it never did.
	shortUntil, fullUntil atomic.Pointer[time.Time]
	// expired is notified after each expiry that was applied.
	expired notifier

	goroutines sync.WaitGroup
}

// monitorLeadership follows raft's changes of leadership. Raft's channel holds the
// latest change only: if leadership is gained twice in a row, it was lost in between.
func (n *Node) monitorLeadership() {
	var current *leaderState
	stepDown := func() {
		if current != nil {
			current.stepDown()
			current = nil
		}
	}
	defer stepDown()
	for {
		select {
		case leads := <-n.raft.LeaderCh():
			stepDown()
			// Raft may have gone on to a term in which it does not lead.
			if term := n.raft.CurrentTerm(); leads && n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term {
				current = n.establishLeadership(term)
			}
		case <-n.stop:
			return
		}
	}
}

// establishLeadership begins a term. The leader serves requests once it is ready.
func (n *Node) establishLeadership(term uint64) *leaderState {
	l := &leaderState{
		node:          n,
		term:          term,
		lost:          make(chan struct{}),
		waits:         newWaitRegistry(),
		timersChanged: make(chan struct{}, 1),
		settled:       make(chan struct{}),

		surveyed:       make(chan struct{}),
		membersChanged: make(chan struct{}, 1),
		fences:         make(map[uint64]uint64),
	}
	l.readIndex = readindex.New(readindex.Config{
		Self:   n.id,
		Voters: n.voters,
		Clock:  n.config.Clock,
		// Only the heartbeats that VerifyLeader sends matter, not its result.
		Heartbeat: func() {
			n.transport.pacer.Wake()
			n.raft.VerifyLeader()
		},
		Lost: l.lost,
	})
	n.leading.Store(l)
	n.transport.detector.Heard(n.id, term)
	l.goroutines.Go(l.watchDisk)
	l.goroutines.Go(l.readIndex.Run)
	l.goroutines.Go(l.run)
	return l
}

// stepDown ends the term. Every request that waits for this leader fails or is
// sent to the next one.
func (l *leaderState) stepDown() {
	close(l.lost)
	l.stopTimers()
	if l.ready.Load() {
		l.node.freshness.confirmed(l.readIndex.ConfirmedUntil())
	}
	l.node.transport.detector.Heard(l.node.id, l.term) // requests wait for the next leader from now on
	l.node.transport.detector.Lost(l.node.id)
	l.node.leading.CompareAndSwap(l, nil)
	l.node.leaderChanged.notify()
	l.waits.close()
	l.goroutines.Wait()
}

func (l *leaderState) isLost() bool {
	select {
	case <-l.lost:
		return true
	default:
		return false
	}
}

// accepted is told of each AppendEntries that a member accepted while this node was
// in that term.
func (n *Node) accepted(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time) {
	l := n.leading.Load()
	if l == nil || l.term != request.Term {
		return
	}
	l.readIndex.Accepted(member, sent)
	l.progress.accepted(request, n.transport.isFull(request), member, sent, n.config.Clock())
}

// run makes the leader ready and then runs its timers. Resuming the timers of a leader that
// does not answer takes long, so the new leader serves meanwhile.
func (l *leaderState) run() {
	for !l.start() {
		select {
		case <-l.lost:
			return
		case <-time.After(l.node.config.Timing.RetryPause):
		}
	}
	l.goroutines.Go(func() {
		l.resumeTimers()
		select {
		case <-time.After(minTermTime):
			close(l.settled)
		case <-l.lost:
		}
	})
	l.goroutines.Go(l.runMembers)
	l.runTimers()
}

// start commits the first command of the term. Once that is applied the table has
// every entry of earlier terms.
func (l *leaderState) start() bool {
	n := l.node
	applied, err := n.commitCommand(&gate.Command{Op: &gate.StartTerm{Term: l.term, Leader: n.config.ID, ClientURL: n.config.ClientURL}})
	if err != nil || applied.Term != l.term {
		n.logger.Warn("term not started", "term", l.term, "error", err)
		return false
	}
	if err := l.recordFounders(); err != nil {
		n.logger.Warn("first members not recorded", "term", l.term, "error", err)
		return false
	}
	l.startTimers()
	if l.isLost() {
		return false
	}
	l.ready.Store(true)
	n.logger.Info("ready to lead", "term", l.term)
	n.leaderChanged.notify()
	return true
}

// confirm returns nil once it is certain that this node led when confirm was called
// and that the table has every entry that was committed then. It fails if mostWaiting calls
// wait for that already.
func (l *leaderState) confirm(ctx context.Context, mostWaiting int) error {
	// No node has applied an entry that this leader's disk lacks (package parallelwrite), so reads and
	// keepalives need not wait for the disk.
	committed := min(l.node.raft.CommitIndex(), l.node.log.Durable())
	switch err := l.readIndex.Confirm(ctx, mostWaiting); {
	case errors.Is(err, readindex.ErrLeadershipLost):
		return fmt.Errorf("%w: %w", errNotApplied, err)
	case errors.Is(err, readindex.ErrOverloaded):
		return fmt.Errorf("%w: %w", ErrOverloaded, err)
	case err != nil:
		return err
	}
	select {
	case <-l.node.fsm.WaitApplied(committed):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// appendEntry appends a batch to the log as one entry. It returns when raft has taken
// the entry, so that entries keep their order; the answers follow later.
func (l *leaderState) appendEntry(batch []*proposal, done func()) {
	n := l.node
	n.appending <- struct{}{}
	defer func() { <-n.appending }()
	if batch = l.refuseFenced(l.admit(batch)); len(batch) == 0 {
		done()
		return
	}
	own := n.track(l.term, batch)
	entry := fsm.Batch{Time: gate.Wall(n.config.Clock().UnixMilli()), Commands: make([][]byte, len(batch))}
	size := 2 * (binary.MaxVarintLen64 + 2)
	// A follower may have applied the entry that raises the level a moment before this node.
	isTagged := slices.ContainsFunc(batch, func(p *proposal) bool { return p.term != 0 })
	for i, p := range batch {
		entry.Commands[i] = p.command
		size += len(p.command) + binary.MaxVarintLen32 + 1
		if isTagged {
			entry.Term, entry.Spans = l.term, outcomes.AppendTag(entry.Spans, p.tag)
		}
	}
	began := n.config.Clock()
	future := n.appendToLog(fsm.AppendBatch(make([]byte, 0, size+len(entry.Spans)*usualSpanBytes), &entry))
	if !n.spawn(func() { l.awaitEntry(batch, own, future, began, done) }) {
		done()
		failAll(batch, ErrOutcomeUnknown)
	}
}

// awaitEntry waits until the entry is applied and answers its commands. An entry that
// was applied in another term fails: its queued requests are not in this registry.
func (l *leaderState) awaitEntry(batch []*proposal, own *trackedBatch, future raft.ApplyFuture, began time.Time, done func()) {
	applied, err := resultOf(future)
	if err == nil && applied.Term != l.term {
		err = fmt.Errorf("%w: applied in term %d, proposed in %d", ErrOutcomeUnknown, applied.Term, l.term)
	}
	done()
	if err != nil {
		own.fail(batch, err)
		return
	}
	own.forget()
	l.node.config.Observer.Committed(len(batch), l.node.config.Clock().Sub(began))
	if len(applied.Outcomes) != len(batch) {
		panic(fmt.Sprintf("cluster: entry %d has %d outcomes of %d commands", applied.Index, len(applied.Outcomes), len(batch)))
	}
	for i, p := range batch {
		p.finish(attemptResult{result: &applied.Outcomes[i].Result, index: applied.Index, waits: l.waits})
	}
}

// commitCommand proposes one command of the leader's own and waits until it is applied.
func (n *Node) commitCommand(cmd *gate.Command) (*fsm.Applied, error) {
	return n.commit(&fsm.Batch{Commands: [][]byte{fsm.AppendCommand(nil, cmd)}})
}

// commit proposes an entry and waits until it is applied.
func (n *Node) commit(entry *fsm.Batch) (*fsm.Applied, error) {
	entry.Time = gate.Wall(n.config.Clock().UnixMilli())
	n.appending <- struct{}{}
	future := n.appendToLog(fsm.AppendBatch(nil, entry))
	<-n.appending
	return resultOf(future)
}

// appendToLog hands an entry to raft. The caller holds the token of appending.
func (n *Node) appendToLog(entry []byte) raft.ApplyFuture {
	return n.raft.Apply(entry, n.config.Timing.longestWait())
}

// resultOf waits until an entry is applied and returns what it did.
func resultOf(future raft.ApplyFuture) (*fsm.Applied, error) {
	if err := future.Error(); err != nil {
		return nil, classify(err)
	}
	if err, failed := future.Response().(error); failed {
		return nil, classify(err)
	}
	return future.Response().(*fsm.Applied), nil
}

// applied is called with what an entry of this term did, on the goroutine that
// applies the log.
func (l *leaderState) applied(a *fsm.Applied) {
	timers := false
	for i := range a.Outcomes {
		outcome := &a.Outcomes[i]
		timers = timers || len(outcome.Timers) > 0
		if outcome.Result.Code == gate.Queued {
			l.waits.reserve(outcome.Result.Request)
		}
		for j := range outcome.EndedRequests {
			result := outcome.EndedRequests[j].Result
			l.waits.trigger(outcome.EndedRequests[j].Request, lateResult{result: &result, index: a.Index})
		}
	}
	if timers {
		l.setTimers(a)
	}
}
