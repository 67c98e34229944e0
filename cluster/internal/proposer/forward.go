package proposer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"
	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// openBatches contains the forwarded batches that are not closed.
type openBatches struct {
	mu  sync.Mutex
	all map[*forwardedBatch]struct{}
}

// forwardedBatch is a batch that this node sent to the leader. It is closed when every command has a
// result, and every queued request its final one.
type forwardedBatch struct {
	owner *Proposer
	peer  raft.ServerID
	batch *batcher.Batch
	waits *batcher.Registry
	timer router.Timer

	mu sync.Mutex
	// term is this node's when it sent the batch, then that of the first frame.
	term     uint64
	answered bool
	closed   bool
	cancel   func()
}

// forward sends a batch to the leader. Its frames arrive on the link's goroutine.
func (p *Proposer) forward(to router.Leader, b *batcher.Batch) {
	p.tracker.Track(b, to.Term)
	f := &forwardedBatch{owner: p, peer: to.Peer, term: to.Term, batch: b, waits: batcher.NewRegistry()}
	size := 3 * binary.MaxVarintLen64
	for _, proposal := range b.Proposals {
		size += len(proposal.Encoded) + binary.MaxVarintLen32
	}
	payload := router.AttemptCodec.Append(make([]byte, 0, size), router.Attempt{Term: to.Term, Tag: b.Proposals[0].Tag})
	for _, proposal := range b.Proposals {
		payload = rpc.AppendBytes(payload, proposal.Encoded)
	}
	f.timer.Start(p.router.AnswerDeadline, func() {
		f.fail(fmt.Errorf("%w: no answer from %s", env.ErrOutcomeUnknown, f.peer))
	})
	p.forwarded.add(f)
	cancel, err := p.link.Send(string(f.peer), rpc.KindProposeTagged, payload, f.receive)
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
		p.forwarded.remove(f) // the timer may have closed it before it was added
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
	case frameLate: // with an error if the leader lost its term
		if request, a := d.Number(), DecodeResult(d); d.Err == nil {
			f.waits.Trigger(request, a)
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
	results := make([]batcher.Result, len(f.batch.Proposals))
	for i := range results {
		results[i] = DecodeResult(d)
	}
	if d.Err != nil || !f.acceptFirst(term) {
		return
	}
	var unknown []*batcher.Proposal
	for i, p := range f.batch.Proposals {
		a := results[i]
		if errors.Is(a.Err, env.ErrOutcomeUnknown) {
			unknown = append(unknown, p)
			continue
		}
		if errors.Is(a.Err, env.ErrInvalid) { // a leader of 0.10.0 may serve below gate.MinLevel, and sends no reason
			a.Err = cmp.Or(replica.CheckLevel(p.Command, f.owner.replica.Level()), a.Err)
		}
		if a.IsQueued() {
			a.Waits = f.waits
			f.waits.Reserve(a.Result.Request)
		}
		p.Finish(a)
	}
	f.owner.failRest(f.batch, unknown, fmt.Errorf("%w: %s has lost its leadership", env.ErrOutcomeUnknown, f.peer))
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
	f.batch.Release()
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
		f.owner.failRest(f.batch, f.batch.Proposals, err)
		f.batch.Release()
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
	f.owner.forwarded.remove(f)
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

func (s *openBatches) add(f *forwardedBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all[f] = struct{}{}
}

func (s *openBatches) remove(f *forwardedBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, f)
}

// failIf fails the batches for which condition is true.
func (s *openBatches) failIf(condition func(*forwardedBatch) bool, err error) {
	s.mu.Lock()
	var selected []*forwardedBatch
	for f := range s.all {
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
func (p *Proposer) watchTerms() {
	for {
		changed := p.replica.LeaderChanged()
		if t := p.replica.LatestTerm(); t != nil {
			p.forwarded.failIf(func(f *forwardedBatch) bool { return f.isSuperseded(t.Number, t.Leader) },
				errors.Join(env.ErrOutcomeUnknown, env.ErrSuperseded))
		}
		if !chans.Await(p.env.Running, changed) {
			return
		}
	}
}

// FailForwarded fails the batches that wait for another node, because this one shuts down.
func (p *Proposer) FailForwarded() {
	err := fmt.Errorf("%w: the node is shutting down", env.ErrOutcomeUnknown)
	p.forwarded.failIf(func(*forwardedBatch) bool { return true }, err)
}

// Forwarded returns the number of batches that wait for another node.
func (p *Proposer) Forwarded() int {
	p.forwarded.mu.Lock()
	defer p.forwarded.mu.Unlock()
	return len(p.forwarded.all)
}
