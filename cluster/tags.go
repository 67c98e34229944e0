package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"lockd/cluster/internal/outcomes"
	"lockd/fsm"
)

// trackedBatch is the commands of this node's own clients in a batch that is on its way into the log.
// If their answer is lost, the node's own log gives it: see package outcomes. A nil trackedBatch
// tracks nothing.
type trackedBatch struct {
	*outcomes.Batch
	node      *Node
	term      uint64
	proposals []*proposal
}

// track gives tags to this node's own commands in a batch for the leader of term.
func (n *Node) track(term uint64, batch []*proposal) *trackedBatch {
	isForwarded := func(p *proposal) bool { return p.forwarded }
	if slices.ContainsFunc(batch, isForwarded) {
		batch = slices.DeleteFunc(slices.Clone(batch), isForwarded)
	}
	if n.Level() < tagsLevel || len(batch) == 0 {
		return nil
	}
	t := &trackedBatch{node: n, term: term, proposals: batch}
	t.Batch = n.outcomes.Track(term, len(batch), t.settle)
	for i, p := range batch {
		p.term, p.tag = term, t.Tag(i)
	}
	return t
}

// settle answers the nth command, unless it has an answer already.
func (t *trackedBatch) settle(nth int, o outcomes.Outcome) {
	a := attemptResult{result: o.Result, index: o.Index}
	switch {
	case o.Unknown:
		a.err = fmt.Errorf("%w: a snapshot has replaced that part of the log", ErrOutcomeUnknown)
	case o.Result == nil:
		a.err = errNotInLog
	case a.isQueued():
		a.waits = newWaitRegistry() // it knows no request, so the waiter resumes it at the leader
	}
	t.proposals[nth].finish(a)
}

func (t *trackedBatch) forget() {
	if t != nil {
		t.Forget()
	}
}

// fail gives err to the proposals, which are all that have no answer yet. If err leaves the outcome
// unknown, tracked commands wait for the log instead, unless they can simply be sent again.
func (t *trackedBatch) fail(proposals []*proposal, err error) {
	var inDoubt []*proposal
	for _, p := range proposals {
		if t != nil && !p.forwarded && !p.repeatable && errors.Is(err, ErrOutcomeUnknown) {
			inDoubt = append(inDoubt, p)
		} else {
			p.finish(attemptResult{err: err})
		}
	}
	if len(inDoubt) == 0 {
		t.forget()
		return
	}
	giveUp := func() {
		t.Forget()
		failAll(inDoubt, err)
	}
	if !t.node.spawn(func() { t.awaitLog(); giveUp() }) {
		giveUp()
	}
}

// awaitLog returns when the log has settled the batch, or when its callers have given up. Only a fence
// settles a lost batch while its leader stays.
func (t *trackedBatch) awaitLog() {
	n := t.node
	ctx, cancel := deadline(n.answerDeadline).limit(n.running)
	defer cancel()
	t.Doubt()
	for fenced := false; ; {
		changed := n.leaderChanged.changed()
		select {
		case <-t.Settled():
			return
		default:
		}
		if leader := n.currentLeader(); !fenced && leader.term == t.term {
			answer, err := n.call(ctx, leader.peer, kindFence, appendTag(nil, t.term, t.Tag(len(t.proposals)-1)))
			fenced = err == nil && slices.Equal(answer, []byte{statusOK})
		}
		if n.pause(ctx, changed) != nil {
			return
		}
	}
}

// serveFence refuses the commands of another node up to a tag from now on, and says so in the log.
func (n *Node) serveFence(_ context.Context, payload []byte) []byte {
	d := &decoder{rest: payload}
	term, last := d.tag()
	l := n.currentLeader().self
	if d.err != nil || l == nil || l.term != term || n.Level() < tagsLevel {
		return []byte{statusNotApplied}
	}
	n.appending <- struct{}{}
	before, known := l.fences[last.Origin]
	hasRoom := known || len(l.fences) < maxFences
	if hasRoom {
		l.fences[last.Origin] = max(before, last.Number)
	}
	<-n.appending
	if !hasRoom {
		return []byte{statusOverloaded}
	}
	_, err := n.commit(&fsm.Batch{Term: term, Spans: outcomes.Fence(last)})
	return []byte{statusOf(err)}
}

// refuseFenced returns the batch without the commands that their node may have given up for lost, and
// refuses those. The caller holds the token of Node.appending.
func (l *leaderState) refuseFenced(batch []*proposal) []*proposal {
	return slices.DeleteFunc(batch, func(p *proposal) bool {
		if p.term == 0 || p.term == l.term && p.tag.Number > l.fences[p.tag.Origin] {
			return false
		}
		p.finish(attemptResult{err: fmt.Errorf("%w: it comes too late", errNotApplied)})
		return true
	})
}

func appendTag(b []byte, term uint64, tag outcomes.Tag) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(b, term), tag.Origin), tag.Number)
}

func (d *decoder) tag() (term uint64, tag outcomes.Tag) {
	return d.number(), outcomes.Tag{Origin: d.number(), Number: d.number()}
}
