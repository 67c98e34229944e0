package proposer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"

	"github.com/hashicorp/raft"
)

// forwarder sends a follower's batches to the leader.
type forwarder struct {
	env    *env.Env
	router *router.Router
	link   rpc.Link

	mu sync.Mutex
	// open contains the batches that are not closed.
	open map[*forwardedBatch]struct{}
}

// forwardedBatch is a batch that this node sent to the leader. It is closed when every command has a
// result, and every queued request its final one.
type forwardedBatch struct {
	owner *forwarder
	peer  raft.ServerID
	batch []*batcher.Proposal
	// tracked is nil below env.TagsLevel.
	tracked *trackedBatch
	// done is called when the next batch may follow.
	done  func()
	waits *batcher.Registry
	timer router.Timer

	mu sync.Mutex
	// term is this node's when it sent the batch, then that of the first frame.
	term     uint64
	answered bool
	closed   bool
	cancel   func()
}

// send sends a batch to the leader. Its frames arrive on the link's goroutine.
func (s *forwarder) send(to router.Leader, batch []*batcher.Proposal, tracked *trackedBatch, done func()) {
	f := &forwardedBatch{
		owner: s, peer: to.Peer, term: to.Term, batch: batch, tracked: tracked, done: done, waits: batcher.NewRegistry(),
	}
	size := 3 * binary.MaxVarintLen64
	for _, p := range batch {
		size += len(p.Encoded) + binary.MaxVarintLen32
	}
	kind, payload := rpc.KindPropose, make([]byte, 0, size)
	if tracked != nil {
		kind = rpc.KindProposeTagged
		payload = router.AttemptCodec.Append(payload, router.Attempt{Term: to.Term, Tag: batch[0].Tag})
	}
	for _, p := range batch {
		payload = rpc.AppendBytes(payload, p.Encoded)
	}
	f.timer.Start(s.router.AnswerDeadline, func() {
		f.fail(fmt.Errorf("%w: no answer from %s", env.ErrOutcomeUnknown, f.peer))
	})
	s.add(f)
	cancel, err := s.link.Send(string(f.peer), kind, payload, f.receive)
	if err != nil {
		f.fail(fmt.Errorf("%w: %w", env.ErrNotApplied, err))
		return
	}
	f.mu.Lock()
	f.cancel = cancel
	closed := f.closed
	f.mu.Unlock()
	if closed {
		cancel()
		s.remove(f) // the timer may have closed it before it was added
	}
}

// receive takes one frame from the link.
func (f *forwardedBatch) receive(payload []byte, last bool, err error) {
	if err != nil {
		f.fail(fmt.Errorf("%w: connection to %s: %w", env.ErrOutcomeUnknown, f.peer, err))
		return
	}
	d := rpc.NewDecoder(payload)
	switch d.Byte() {
	case frameFirst:
		f.receiveFirst(d)
	case frameLate: // without a result if the leader lost its term
		if request, a := d.Number(), DecodeResult(d); d.Err == nil {
			f.waits.Trigger(request, batcher.Late{Result: a.Result, Index: a.Index})
		}
	default:
		d.Fail()
	}
	if d.Err != nil {
		f.fail(fmt.Errorf("%w: answer from %s: %w", env.ErrOutcomeUnknown, f.peer, d.Err))
	} else if last {
		f.close()
	}
}

func (f *forwardedBatch) receiveFirst(d *rpc.Decoder) {
	term := d.Number()
	results := make([]batcher.Result, len(f.batch))
	for i := range results {
		results[i] = DecodeResult(d)
	}
	if d.Err != nil || !f.acceptFirst(term) {
		return
	}
	var unknown []*batcher.Proposal
	for i, p := range f.batch {
		a := results[i]
		if errors.Is(a.Err, env.ErrOutcomeUnknown) {
			unknown = append(unknown, p)
			continue
		}
		if a.IsQueued() {
			a.Waits = f.waits
			f.waits.Reserve(a.Result.Request)
		}
		p.Finish(a)
	}
	f.tracked.Fail(unknown, fmt.Errorf("%w: %s has lost its leadership", env.ErrOutcomeUnknown, f.peer))
}

// acceptFirst notes that the first frame has come, and lets the next batch follow. It returns false if
// the batch is closed or was answered before.
func (f *forwardedBatch) acceptFirst(term uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.answered || f.closed {
		return false
	}
	f.answered, f.term = true, term
	f.timer.Stop()
	f.done()
	return true
}

// fail closes the batch: commands without a result get the error or what the log says of them, and queued
// requests are resumed at the next leader.
func (f *forwardedBatch) fail(err error) {
	f.mu.Lock()
	unanswered := !f.answered
	f.answered = true
	f.mu.Unlock()
	if unanswered {
		f.timer.Stop()
		f.tracked.Fail(f.batch, err)
		f.done()
	}
	f.close()
}

func (f *forwardedBatch) close() {
	f.mu.Lock()
	closed, cancel := f.closed, f.cancel
	f.closed = true
	f.mu.Unlock()
	if closed {
		return
	}
	f.owner.remove(f)
	f.waits.Close()
	if cancel != nil {
		cancel()
	}
}

// isSuperseded reports whether no more frames will come, given that leader has begun the term. A leader
// that was elected again may still send the results, but has forgotten who waits for queued requests.
func (f *forwardedBatch) isSuperseded(term uint64, leader string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.term < term && (f.answered || string(f.peer) != leader)
}

func (s *forwarder) add(f *forwardedBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[f] = struct{}{}
}

func (s *forwarder) remove(f *forwardedBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, f)
}

func (s *forwarder) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open)
}

// failIf fails the batches for which condition is true.
func (s *forwarder) failIf(condition func(*forwardedBatch) bool, err error) {
	s.mu.Lock()
	var selected []*forwardedBatch
	for f := range s.open {
		if condition(f) {
			selected = append(selected, f)
		}
	}
	s.mu.Unlock()
	for _, f := range selected {
		f.fail(err)
	}
}

// watchTerms fails the batches of earlier leaders whenever a new term begins. The link alone would not
// notice: a paused process keeps its connections.
func (s *forwarder) watchTerms(r *replica.Replica) {
	for {
		changed := r.LeaderChanged()
		if t := r.LatestTerm(); t != nil {
			s.failIf(func(f *forwardedBatch) bool { return f.isSuperseded(t.Number, t.Leader) },
				errors.Join(env.ErrOutcomeUnknown, env.ErrSuperseded))
		}
		select {
		case <-changed:
		case <-s.env.Running.Done():
			return
		}
	}
}
