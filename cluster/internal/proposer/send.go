package proposer

import (
	"errors"
	"fmt"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/router"
)

// sendBatches takes each batch from the queue and sends it, until the node stops.
func (p *Proposer) sendBatches() {
	defer p.queue.Close()
	to, window := router.Leader{}, batcher.NewWindow(false)
	for p.queue.Await() {
		for more := true; more; {
			changed := p.replica.LeaderChanged()
			if present := p.router.Leader(); present != to {
				to, window = present, batcher.NewWindow(present.Self != nil)
			}
			var b *batcher.Batch
			if b, more = p.queue.Next(window, changed); b != nil {
				p.Send(to, b)
			}
		}
	}
}

// Send appends a batch to the log if this node leads, and otherwise forwards it to the leader. It does not
// wait for the results.
func (p *Proposer) Send(to router.Leader, b *batcher.Batch) {
	switch {
	case to.Self != nil:
		entry, appended := to.Self.Append(b)
		if appended && !p.env.Spawn(func() { p.awaitEntry(entry, b) }) {
			b.Fail(env.ErrOutcomeUnknown)
		}
	case to.IsKnown():
		// If two nodes took each other for the leader, a forwarded command could go round in circles.
		b.Refuse(func(proposal *batcher.Proposal) error {
			if proposal.Forwarded {
				return fmt.Errorf("%w: %s leads", env.ErrNotApplied, to.Peer)
			}
			return nil
		})
		if len(b.Proposals) == 0 || !p.env.Spawn(func() { p.forward(to, b) }) {
			b.Fail(env.ErrNotApplied)
		}
	default:
		b.Fail(errNoLeaderKnown)
	}
}

func (p *Proposer) awaitEntry(entry leader.Entry, b *batcher.Batch) {
	if err := entry.Await(); err != nil {
		p.failRest(b, b.Proposals, err)
	}
}

// failRest gives err to rest, which are all proposals of the batch that have no result yet. If err leaves
// the outcome unknown, tracked commands wait for the log instead, unless they can simply be sent again.
func (p *Proposer) failRest(b *batcher.Batch, rest []*batcher.Proposal, err error) {
	var inDoubt []*batcher.Proposal
	logTells := errors.Is(err, env.ErrOutcomeUnknown)
	for _, proposal := range rest {
		if logTells && !proposal.Forwarded && !isIdempotent(proposal.Command) {
			inDoubt = append(inDoubt, proposal)
		} else {
			proposal.Finish(batcher.Result{Err: err})
		}
	}
	if len(inDoubt) == 0 {
		b.Forget()
		return
	}
	giveUp := func() {
		b.Forget()
		batcher.FailAll(inDoubt, err)
	}
	if !p.env.Spawn(func() { p.awaitLog(b); giveUp() }) {
		giveUp()
	}
}

// awaitLog returns when the log has settled the batch, or when its callers have given up. Only a fence
// settles a lost batch while its leader stays.
func (p *Proposer) awaitLog(b *batcher.Batch) {
	ctx, cancel := router.Deadline(p.router.AnswerDeadline).Limit(p.env.Running)
	defer cancel()
	term, last := b.Doubt()
	for fenced := false; ; {
		changed := p.replica.LeaderChanged()
		if b.IsSettled() {
			return
		}
		if to := p.router.Leader(); !fenced && to.Term == term {
			_, err := router.Fence.AskOnce(ctx, p.router, to, router.Attempt{Term: term, Tag: last})
			fenced = err == nil
		}
		if p.env.Pause(ctx, changed) != nil {
			return
		}
	}
}
