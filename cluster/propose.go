package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"lockd/fsm"
	"lockd/gate"
)

// Reply is the answer to a command.
type Reply struct {
	Result *gate.Result
	// Index is the log index at which the result holds.
	Index uint64
	// Late is set by Do if the result is Queued. It gets one Reply when the request
	// has ended, across changes of leader, unless Close is called or the context of
	// Do ends before. If the request waits on a session of its own, the node keeps
	// that session alive meanwhile.
	Late <-chan Reply
	// Err is set only in a late Reply, which then has no Result: ErrShuttingDown.
	// The request is still queued, and another node can resume it.
	Err error

	waiter *waiter
}

// Close ends the wait for the late Reply. The request stays queued. Close may be called
// more than once, and on every Reply.
func (r *Reply) Close() {
	if r.waiter != nil {
		r.waiter.close()
	}
}

// Do has the cluster apply cmd and returns its result. It returns an error if it
// has no result:
//
//   - ErrNoLeader, ErrOverloaded, ErrShuttingDown, ErrInvalid: cmd was not
//     applied and never will be;
//   - ErrOutcomeUnknown: cmd may have been applied, or may still be. Do also returns
//     it when the request is queued but this node cannot wait for its end.
//
// When the context ends early its error is wrapped too, together with one of these.
// Do repeats a command that was certainly not applied until no leader and no election
// have been seen for Timing.LeaderWait. If the answer is lost, it repeats the command if
// Session and Seq make that harmless, and otherwise looks for it in this node's log.
//
// If the result's code is Queued, the Reply has a Late channel. The caller must Close
// that Reply, or end ctx. The caller must not change cmd after the call.
func (n *Node) Do(ctx context.Context, cmd *gate.Command) (*Reply, error) {
	if !n.calls.Add() {
		return nil, ErrShuttingDown
	}
	defer n.calls.Done()
	if err := n.validate(cmd); err != nil {
		return nil, err
	}
	command := fsm.AppendCommand(make([]byte, 0, usualCommandBytes), cmd)
	if cmd.RefusableByRead() {
		if reply := n.refuseByRead(ctx, cmd, command); reply != nil {
			return reply, nil
		}
	}
	a, err := n.proposeInParts(ctx, cmd, command, attemptResult{})
	if err != nil {
		return nil, err
	}
	late := make(chan Reply, 1)
	reply, err := n.newReply(cmd, a, func(r Reply) { late <- r })
	if err == nil && reply.waiter != nil {
		reply.Late = late
		reply.waiter.start(ctx, a.waits)
	}
	return reply, err
}

// allowsRetry reports whether the attempt has failed in a way that makes another one useful and safe.
func (a attemptResult) allowsRetry(cmd *gate.Command) bool {
	if errors.Is(a.err, ErrOutcomeUnknown) {
		return isRepeatable(cmd)
	}
	return errors.Is(a.err, errNotApplied)
}

// isPart reports whether the table has applied only a part of the command.
func (a attemptResult) isPart() bool { return a.err == nil && a.result != nil && a.result.More }

// isRepeatable reports whether it does no harm to apply a command twice.
func isRepeatable(cmd *gate.Command) bool {
	acquire, ok := cmd.Op.(*gate.Acquire)
	return !cmd.Session.IsZero() && cmd.Seq > 0 || ok && acquire.Resume != 0
}

// countNames returns how many names a command acquires or releases.
func countNames(cmd *gate.Command) int {
	switch op := cmd.Op.(type) {
	case *gate.Acquire:
		return len(op.Wants)
	case *gate.Release:
		return len(op.Gives)
	}
	return 0
}

// newReply returns the reply to a command. If its request is queued, the reply has a
// waiter that the caller must start.
func (n *Node) newReply(cmd *gate.Command, a attemptResult, late func(Reply)) (*Reply, error) {
	reply := &Reply{Result: a.result, Index: a.index}
	if !a.isQueued() {
		return reply, nil
	}
	var err error
	reply.waiter, err = n.addWaiter(cmd, a, late)
	return reply, err
}

// Submit is Do for many commands at once, which it sends to the leader together. It
// does not wait: it calls done once for each command, with the command's place in cmds
// and what Do would have returned, in any order, and possibly before Submit returns.
//
// If a reply's result is Queued, done is called once more for that command, with the
// late Reply, which may come before the first. Closing the first reply, or the end of
// ctx, prevents that call.
//
// done must not block, and may be called from several goroutines at a time. The caller
// must not change cmds, nor any command, after the call.
func (n *Node) Submit(ctx context.Context, cmds []*gate.Command, done func(nth int, reply *Reply, err error)) {
	if len(cmds) == 0 {
		return
	}
	if !n.calls.Add() {
		for i := range cmds {
			done(i, nil, ErrShuttingDown)
		}
		return
	}
	s := &submission{node: n, ctx: ctx, cmds: cmds, done: done, proposals: make([]proposal, len(cmds))}
	s.unanswered.Store(int32(len(cmds)))
	s.queueAll()
}

// submission is one call of Submit. Its commands share the first attempt; a command
// that needs another makes it on a goroutine of its own.
type submission struct {
	node *Node
	ctx  context.Context
	cmds []*gate.Command
	done func(nth int, reply *Reply, err error)
	// proposals are the first attempts, in the order of cmds.
	proposals  []proposal
	limit      limit
	unanswered atomic.Int32
}

// queueAll makes the first attempt: it puts all commands into the queue.
func (s *submission) queueAll() {
	batch := make([]*proposal, 0, len(s.cmds))
	invalid := make(map[int]error)
	done, client := s.firstAttemptDone, ClientOf(s.ctx)
	encoded := make([]byte, 0, len(s.cmds)*usualCommandBytes)
	for i, cmd := range s.cmds {
		if err := s.node.validate(cmd); err != nil {
			invalid[i] = err
			continue
		}
		begin := len(encoded)
		encoded = fsm.AppendCommand(encoded, cmd)
		p := &s.proposals[i]
		p.command, p.names = encoded[begin:len(encoded):len(encoded)], countNames(cmd)
		p.client, p.repeatable, p.nth, p.done = client, isRepeatable(cmd), i, done
		batch = append(batch, p)
	}
	s.limit.start(s.node.answerDeadline, func() { s.expire(batch) })
	for i, err := range invalid {
		s.finish(i, nil, err)
	}
	s.node.batcher.put(batch...)
}

// expire ends the first attempts that have no answer yet.
func (s *submission) expire(batch []*proposal) {
	for _, p := range batch {
		if a, abandoned := p.abandon(errNoAnswer); abandoned {
			s.firstAttemptDone(p.nth, a)
		}
	}
}

// firstAttemptDone replies to a command, or makes further attempts if it may be repeated.
func (s *submission) firstAttemptDone(nth int, first attemptResult) {
	cmd := s.cmds[nth]
	continued := (first.allowsRetry(cmd) || first.isPart()) && s.node.spawn(func() {
		a, err := s.node.proposeInParts(s.ctx, cmd, s.proposals[nth].command, first)
		a.err = err
		s.reply(nth, a)
	})
	if !continued {
		s.reply(nth, first)
	}
}

func (s *submission) reply(nth int, a attemptResult) {
	if a.err != nil {
		s.finish(nth, nil, a.err)
		return
	}
	reply, err := s.node.newReply(s.cmds[nth], a, func(r Reply) { s.done(nth, &r, nil) })
	if err != nil {
		s.finish(nth, nil, err)
		return
	}
	s.finish(nth, reply, nil)
	if reply.waiter != nil {
		reply.waiter.start(s.ctx, a.waits)
	}
}

func (s *submission) finish(nth int, reply *Reply, err error) {
	s.done(nth, reply, err)
	if s.unanswered.Add(-1) == 0 {
		s.limit.stop()
		s.node.calls.Done()
	}
}

// proposeInParts is proposeWithRetry for a command that the table may apply in parts, because
// it ends very many holds. earlier is the attempt that the caller has made, if any.
func (n *Node) proposeInParts(ctx context.Context, cmd *gate.Command, command []byte, earlier attemptResult) (attemptResult, error) {
	var unknown error
	var count uint32 // of the holds that earlier parts have ended
	if errors.Is(earlier.err, ErrOutcomeUnknown) {
		unknown = earlier.err
	} else if earlier.isPart() {
		count = earlier.result.Count
	}
	for {
		a, err := n.proposeWithRetry(ctx, cmd, command, unknown)
		switch {
		case err != nil && count > 0:
			return a, fmt.Errorf("%w: %d holds were ended: %v", ErrOutcomeUnknown, count, err)
		case err != nil:
			return a, err
		case !a.result.More && count > 0:
			whole := *a.result
			whole.Count += count
			a.result = &whole
			return a, nil
		case !a.result.More:
			return a, nil
		}
		count, unknown = count+a.result.Count, nil
	}
}

// proposeWithRetry makes attempts until there is a result. command is cmd, encoded.
// unknown is the error of an earlier attempt with an unknown outcome, nil if there was none.
func (n *Node) proposeWithRetry(ctx context.Context, cmd *gate.Command, command []byte, unknown error) (attemptResult, error) {
	began := time.Now()
	since := began // the wait for a leader counts from here
	for {
		changed := n.leaderChanged.changed()
		a := n.attempt(ctx, cmd, command, began)
		switch {
		case a.err == nil:
			return a, nil
		case !a.allowsRetry(cmd) && unknown == nil:
			return a, a.err
		case errors.Is(a.err, ErrOutcomeUnknown):
			unknown, since = a.err, time.Now()
		case errors.Is(a.err, errNotInLog):
			since = time.Now()
		}
		limit := n.config.Timing.longestWait()
		if unknown != nil && !n.isElecting() {
			limit = min(limit, n.config.Timing.Resend)
		}
		err := n.pause(ctx, changed)
		if now := time.Now(); err == nil && now.Before(n.leaderDeadline(since)) && now.Sub(began) < limit {
			continue
		}
		if unknown != nil {
			return a, unknown
		}
		if errors.Is(err, ErrShuttingDown) {
			return a, err
		}
		if errors.Is(a.err, errNoAnswer) && n.currentLeader().isKnown() {
			err = ErrStalled
		}
		return a, errors.Join(fmt.Errorf("%w: %w", ErrNoLeader, a.err), err)
	}
}

// attempt proposes the command once, here or at the leader. The answer's error tells
// whether the command may have been applied. first is when the first attempt began.
func (n *Node) attempt(ctx context.Context, cmd *gate.Command, command []byte, first time.Time) attemptResult {
	if !n.currentLeader().isKnown() {
		return attemptResult{err: fmt.Errorf("%w: no leader", errNotApplied)}
	}
	answered := make(chan attemptResult, 1)
	p := &proposal{
		command: command, names: countNames(cmd), client: ClientOf(ctx), repeatable: isRepeatable(cmd),
		done: func(_ int, a attemptResult) { answered <- a },
	}
	n.batcher.put(p)
	began, last := time.Now(), first.Add(n.config.Timing.longestWait())
	timer := time.NewTimer(n.config.Timing.Answer)
	defer timer.Stop()
	var err error
	for err == nil {
		select {
		case a := <-answered:
			return a
		case <-ctx.Done():
			err = ctx.Err()
		case <-timer.C:
			if left := min(time.Until(n.answerDeadline(began)), time.Until(last)); left > 0 {
				timer.Reset(left)
			} else {
				err = errNoAnswer
			}
		}
	}
	if a, abandoned := p.abandon(err); abandoned {
		return a
	}
	return <-answered
}
