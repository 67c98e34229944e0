package proposer

import (
	"errors"
	"fmt"
	"slices"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/gate"
)

// tracker gives tags to the commands of this node's own clients. If their response is lost, the node's
// own log contains their result: see package outcomes.
type tracker struct {
	env     *env.Env
	replica *replica.Replica
	router  *router.Router
	log     *batcher.Tracker
}

// trackedBatch is the tagged commands of a batch that is on its way into the log. A nil trackedBatch
// tracks nothing.
type trackedBatch struct {
	*tracker
	tags      *batcher.Batch
	term      uint64
	proposals []*batcher.Proposal
}

// isIdempotent reports whether it does no harm to apply a command twice.
func isIdempotent(cmd *gate.Command) bool {
	acquire, ok := cmd.Op.(*gate.Acquire)
	return !cmd.Session.IsZero() && cmd.Seq > 0 || ok && acquire.Resume != 0
}

// track tags this node's own commands in a batch for the leader of term.
func (k *tracker) track(term uint64, batch []*batcher.Proposal) *trackedBatch {
	isForwarded := func(p *batcher.Proposal) bool { return p.Forwarded }
	if slices.ContainsFunc(batch, isForwarded) {
		batch = slices.DeleteFunc(slices.Clone(batch), isForwarded)
	}
	if k.replica.Level() < env.TagsLevel || len(batch) == 0 {
		return nil
	}
	t := &trackedBatch{tracker: k, term: term, proposals: batch}
	t.tags = k.log.Track(term, len(batch), t.settle)
	for i, p := range batch {
		p.Term, p.Tag = term, t.tags.Tag(i)
	}
	return t
}

// settle finishes the nth command, unless it has a result already.
func (t *trackedBatch) settle(nth int, o batcher.Outcome) {
	a := batcher.Result{Result: o.Result, Index: o.Index}
	switch {
	case o.Unknown:
		a.Err = fmt.Errorf("%w: a snapshot has replaced that part of the log", env.ErrOutcomeUnknown)
	case o.Result == nil:
		a.Err = env.ErrNotInLog
	case a.IsQueued():
		a.Waits = batcher.NewRegistry() // it knows no request, so the waiter resumes it at the leader
	}
	t.proposals[nth].Finish(a)
}

// Forget stops the tracking.
func (t *trackedBatch) Forget() {
	if t != nil {
		t.tags.Forget()
	}
}

// Fail gives err to the proposals, which are all that have no result yet. If err leaves the outcome
// unknown, tracked commands wait for the log instead, unless they can simply be sent again.
func (t *trackedBatch) Fail(proposals []*batcher.Proposal, err error) {
	var inDoubt []*batcher.Proposal
	for _, p := range proposals {
		if t != nil && !p.Forwarded && !isIdempotent(p.Command) && errors.Is(err, env.ErrOutcomeUnknown) {
			inDoubt = append(inDoubt, p)
		} else {
			p.Finish(batcher.Result{Err: err})
		}
	}
	if len(inDoubt) == 0 {
		t.Forget()
		return
	}
	giveUp := func() {
		t.Forget()
		batcher.FailAll(inDoubt, err)
	}
	if !t.env.Spawn(func() { t.awaitLog(); giveUp() }) {
		giveUp()
	}
}

// awaitLog returns when the log has settled the batch, or when its callers have given up. Only a fence
// settles a lost batch while its leader stays.
func (t *trackedBatch) awaitLog() {
	ctx, cancel := router.Deadline(t.router.AnswerDeadline).Limit(t.env.Running)
	defer cancel()
	t.tags.Doubt()
	last := router.Attempt{Term: t.term, Tag: t.tags.Tag(len(t.proposals) - 1)}
	for fenced := false; ; {
		changed := t.replica.LeaderChanged()
		select {
		case <-t.tags.Settled():
			return
		default:
		}
		if to := t.router.Leader(); !fenced && to.Term == t.term {
			_, err := router.Fence.AskOnce(ctx, t.router, to, last)
			fenced = err == nil
		}
		if t.env.Pause(ctx, changed) != nil {
			return
		}
	}
}
