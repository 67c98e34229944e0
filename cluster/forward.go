package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockd/cluster/internal/outcomes"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// A follower forwards its commands to the leader in batches. The leader checks them, puts
// them into its own queue, and answers with frames: the first has the answer to each
// command, and a late frame follows for each request that was queued.
const (
	frameFirst byte = 1
	frameLate  byte = 2
)

// errSuperseded: a later term of another leader has begun.
var errSuperseded = errors.New("another leader has taken over")

// forwardedBatch is a batch that this node sent to the leader. It lasts until every
// command is answered and every queued request of it has ended.
type forwardedBatch struct {
	node  *Node
	peer  raft.ServerID
	batch []*proposal
	// tracked is nil below tagsLevel.
	tracked *trackedBatch
	// done is called when the next batch may follow.
	done  func()
	waits *waitRegistry
	limit *limit

	mu sync.Mutex
	// term is this node's when it sent the batch, then that of the first answer.
	term     uint64
	answered bool
	ended    bool
	cancel   func()
}

// forward sends a batch to the leader. Its answers arrive on the link's goroutine.
func (n *Node) forward(leader leaderRef, batch []*proposal, done func()) {
	peer := leader.peer
	f := &forwardedBatch{node: n, peer: peer, batch: batch, done: done, waits: newWaitRegistry(), term: leader.term}
	size := 3 * binary.MaxVarintLen64
	for _, p := range batch {
		size += len(p.command) + binary.MaxVarintLen32
	}
	kind, payload := kindPropose, make([]byte, 0, size)
	if f.tracked = n.track(leader.term, batch); f.tracked != nil {
		kind, payload = kindProposeTagged, appendTag(payload, leader.term, batch[0].tag)
	}
	for _, p := range batch {
		payload = appendBytes(payload, p.command)
	}
	f.limit = new(limit)
	f.limit.start(n.answerDeadline, func() { f.fail(fmt.Errorf("%w: no answer from %s", ErrOutcomeUnknown, peer)) })
	n.forwarded.add(f)
	cancel, err := n.config.Link.Send(string(peer), kind, payload, f.receive)
	if err != nil {
		f.fail(fmt.Errorf("%w: %w", errNotApplied, err))
		return
	}
	f.mu.Lock()
	f.cancel = cancel
	ended := f.ended
	f.mu.Unlock()
	if ended {
		cancel()
		n.forwarded.remove(f) // the limit may have ended it before it was added
	}
}

// receive takes one frame from the link.
func (f *forwardedBatch) receive(payload []byte, last bool, err error) {
	if err != nil {
		f.fail(fmt.Errorf("%w: connection to %s: %w", ErrOutcomeUnknown, f.peer, err))
		return
	}
	d := &decoder{rest: payload}
	switch d.byte() {
	case frameFirst:
		f.receiveFirst(d)
	case frameLate:
		f.receiveLate(d)
	default:
		d.fail()
	}
	if d.err != nil {
		f.fail(fmt.Errorf("%w: answer from %s: %w", ErrOutcomeUnknown, f.peer, d.err))
	} else if last {
		f.end()
	}
}

func (f *forwardedBatch) receiveFirst(d *decoder) {
	term := d.number()
	answers := make([]attemptResult, len(f.batch))
	for i := range answers {
		answers[i] = d.attemptResult()
	}
	if d.err != nil || !f.acceptAnswers(term) {
		return
	}
	var unknown []*proposal
	for i, p := range f.batch {
		a := answers[i]
		if errors.Is(a.err, ErrOutcomeUnknown) {
			unknown = append(unknown, p)
			continue
		}
		if a.isQueued() {
			a.waits = f.waits
			f.waits.reserve(a.result.Request)
		}
		p.finish(a)
	}
	f.tracked.fail(unknown, fmt.Errorf("%w: %s has lost its leadership", ErrOutcomeUnknown, f.peer))
}

func (d *decoder) attemptResult() attemptResult {
	switch status := d.byte(); status {
	case statusOK:
	case statusDispute:
		return attemptResult{err: disputeError(d.bytes())}
	default:
		return attemptResult{err: errorOf(status)}
	}
	index := d.number()
	result, err := fsm.DecodeResult(d.bytes())
	if err != nil {
		d.fail()
	}
	return attemptResult{result: result, index: index, err: err}
}

// receiveLate takes how one queued request ended, or that the leader lost its term and
// cannot know.
func (f *forwardedBatch) receiveLate(d *decoder) {
	request, a := d.number(), d.attemptResult()
	if d.err == nil {
		f.waits.trigger(request, lateResult{result: a.result, index: a.index})
	}
}

// acceptAnswers notes that the first frame has come, and lets the next batch follow. It
// returns false if the batch has ended or was answered before.
func (f *forwardedBatch) acceptAnswers(term uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.answered || f.ended {
		return false
	}
	f.answered, f.term = true, term
	f.limit.stop()
	f.done()
	return true
}

// fail ends the batch: unanswered commands get the error or what the log says of them, and
// queued requests are resumed at the next leader.
func (f *forwardedBatch) fail(err error) {
	f.mu.Lock()
	unanswered := !f.answered
	f.answered = true
	f.mu.Unlock()
	if unanswered {
		f.limit.stop()
		f.tracked.fail(f.batch, err)
		f.done()
	}
	f.end()
}

func (f *forwardedBatch) end() {
	f.mu.Lock()
	ended, cancel := f.ended, f.cancel
	f.ended = true
	f.mu.Unlock()
	if ended {
		return
	}
	f.node.forwarded.remove(f)
	f.waits.close()
	if cancel != nil {
		cancel()
	}
}

// isSuperseded reports whether no more answers will come, given that leader has begun
// the term. A leader that was elected again may still answer the commands, but does
// not know the queued requests' waiters any more.
func (f *forwardedBatch) isSuperseded(term uint64, leader string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.term < term && (f.answered || string(f.peer) != leader)
}

// forwardedBatches are the batches that have not ended.
type forwardedBatches struct {
	mu  sync.Mutex
	all map[*forwardedBatch]struct{}
}

func (s *forwardedBatches) add(f *forwardedBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = make(map[*forwardedBatch]struct{})
	}
	s.all[f] = struct{}{}
}

func (s *forwardedBatches) remove(f *forwardedBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, f)
}

// failIf fails the batches for which condition is true.
func (s *forwardedBatches) failIf(condition func(*forwardedBatch) bool, err error) {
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

// failSuperseded fails the batches of earlier leaders whenever a new term begins. The
// link alone would not notice: a paused process keeps its connections.
func (n *Node) failSuperseded() {
	for {
		changed := n.leaderChanged.changed()
		if t := n.latestTerm.Load(); t != nil {
			n.forwarded.failIf(func(f *forwardedBatch) bool { return f.isSuperseded(t.number, t.leader) },
				errors.Join(ErrOutcomeUnknown, errSuperseded))
		}
		select {
		case <-changed:
		case <-n.stop:
			return
		}
	}
}

// servedBatch is a batch of another node's commands on the leader.
type servedBatch struct {
	ctx   context.Context
	reply func(payload []byte, last bool)
	term  uint64

	mu      sync.Mutex
	answers []attemptResult
	// unanswered counts the commands without an answer, waiting the queued requests
	// without their late answer.
	unanswered, waiting int
	// stopWatching ends the watch over ctx.
	stopWatching func() bool
}

// serveProposals puts the commands of another node into this node's queue, if it leads. A
// command that is not a valid one of a client is refused alone: in the log, it would end
// every node that applies it.
func (n *Node) serveProposals(ctx context.Context, kind byte, payload []byte, reply func([]byte, bool)) {
	var (
		commands [][]byte
		term     uint64
		first    outcomes.Tag
	)
	d := &decoder{rest: payload}
	if kind == kindProposeTagged {
		term, first = d.tag()
	}
	for d.more() && len(commands) <= MaxBatchCommands {
		commands = append(commands, d.bytes())
	}
	if d.err != nil || len(commands) == 0 || len(commands) > MaxBatchCommands {
		reply([]byte{statusFailed}, true)
		return
	}
	s := &servedBatch{ctx: ctx, reply: reply, answers: make([]attemptResult, len(commands)), unanswered: len(commands)}
	l := n.currentLeader().self
	if l != nil {
		s.term = l.term
	}
	proposals, valid := make([]proposal, len(commands)), make([]*proposal, 0, len(commands))
	done := s.recordAnswer
	for i, command := range commands {
		p := &proposals[i]
		p.command, p.forwarded, p.nth, p.done = command, true, i, done
		if kind == kindProposeTagged {
			p.term, p.tag = term, outcomes.Tag{Origin: first.Origin, Number: first.Number + uint64(i)}
		}
		err := errNotApplied
		if l != nil {
			_, err = n.decodeForwarded(command)
		}
		if err != nil {
			p.finish(attemptResult{err: err})
		} else {
			valid = append(valid, p)
		}
	}
	if len(valid) == 0 {
		return
	}
	n.batcher.put(valid...)
}

// decodeForwarded decodes a command that another node sent for one of its clients. The
// error wraps ErrInvalid.
func (n *Node) decodeForwarded(command []byte) (*gate.Command, error) {
	cmd, err := fsm.DecodeCommand(command)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return cmd, n.validate(cmd)
}

// recordAnswer records the answer to the i-th command. After the last answer it sends the
// first frame.
func (s *servedBatch) recordAnswer(i int, a attemptResult) {
	s.mu.Lock()
	s.answers[i] = a
	s.unanswered--
	complete := s.unanswered == 0
	if a.isQueued() {
		s.waiting++
	}
	if complete {
		s.reply(appendFirst(nil, s.term, s.answers), s.waiting == 0)
	}
	s.mu.Unlock()
	if complete {
		s.register()
	}
}

// register has the late answers sent as they come, while the other node is there.
func (s *servedBatch) register() {
	var registered []*registration
	for _, a := range s.answers {
		if a.isQueued() {
			request := a.result.Request
			r := &registration{registry: a.waits, request: request, tell: func(late lateResult) { s.late(request, late) }}
			a.waits.register(r)
			registered = append(registered, r)
		}
	}
	s.answers = nil
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting > 0 {
		s.stopWatching = context.AfterFunc(s.ctx, func() {
			for _, r := range registered {
				r.registry.unregister(r)
			}
		})
	}
}

func (s *servedBatch) late(request uint64, late lateResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting--
	s.reply(appendLate(nil, request, late), s.waiting == 0)
	if s.waiting == 0 && s.stopWatching != nil {
		s.stopWatching()
	}
}

func appendFirst(b []byte, term uint64, answers []attemptResult) []byte {
	b = slices.Grow(b, 16+len(answers)*usualAnswerBytes)
	b = binary.AppendUvarint(append(b, frameFirst), term)
	for i := range answers {
		b = appendAnswer(b, answers[i].index, answers[i].result, answers[i].err)
	}
	return b
}

func appendLate(b []byte, request uint64, late lateResult) []byte {
	b = binary.AppendUvarint(append(b, frameLate), request)
	if late.result == nil {
		return append(b, statusNotApplied)
	}
	return appendAnswer(b, late.index, late.result, nil)
}

func appendAnswer(b []byte, index uint64, result *gate.Result, err error) []byte {
	b = append(b, statusOf(err))
	if dispute, ok := errors.AsType[disputeError](err); ok {
		return appendBytes(b, []byte(dispute))
	}
	if err != nil {
		return b
	}
	return appendBytes(binary.AppendUvarint(b, index), fsm.AppendResult(make([]byte, 0, usualAnswerBytes), result))
}
