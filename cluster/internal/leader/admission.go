package leader

import (
	"fmt"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/compare"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/gate"
	"lockd/internal/memberid"
)

// Shortage reports that a member may soon run out of memory. All members have the same table, so the one
// with the least memory sets the limit.
type Shortage struct {
	Member string
	// IsFull refuses everything that would add to the table. Otherwise the leader refuses only clients
	// that have a large share of it.
	IsFull bool
}

// admission decides which commands a leader keeps out of the log.
type admission struct {
	env     *env.Env
	replica *replica.Replica
	tables  *compare.Checker
	term    uint64
	// fences contains, by origin, the last number of the commands that are refused from now on.
	// Replica.LockLog guards it.
	fences map[uint64]uint64
	// shortUntil and fullUntil are until when a Shortage counts; nil if there never was one.
	shortUntil, fullUntil atomic.Pointer[time.Time]
}

// admit refuses the commands of the batch that may not go into the log. The caller holds Replica.LockLog.
func (a *admission) admit(b *batcher.Batch) {
	a.refuseDisputed(b)
	a.refuseGrowth(b)
	b.Refuse(a.checkFence)
}

// refuseDisputed refuses acquires while it is unclear which table is wrong. An acquire that resumes a
// request takes nothing. While requests wait, it refuses all commands: see compare.Checker.MayFreeLocks.
func (a *admission) refuseDisputed(b *batcher.Batch) {
	dispute := a.tables.Dispute()
	if dispute == nil {
		return
	}
	mayFree := a.tables.MayFreeLocks()
	b.Refuse(func(p *batcher.Proposal) error {
		if acquire, ok := p.Command.Op.(*gate.Acquire); !mayFree || ok && acquire.Resume == 0 {
			return dispute
		}
		return nil
	})
}

// refuseGrowth refuses the commands that the members have no memory for.
func (a *admission) refuseGrowth(b *batcher.Batch) {
	now := a.env.Clock()
	lasts := func(until *time.Time) bool { return until != nil && !now.After(*until) }
	full := lasts(a.fullUntil.Load())
	if !full && !lasts(a.shortUntil.Load()) {
		return
	}
	view, _ := a.replica.View()
	b.Refuse(func(p *batcher.Proposal) error {
		if view.Grows(p.Command) && (full || view.HasLargeShare(p.Command)) {
			return fmt.Errorf("%w: a member's memory is short", env.ErrOverloaded)
		}
		return nil
	})
}

// checkFence refuses a command that its node may have given up for lost.
func (a *admission) checkFence(p *batcher.Proposal) error {
	if p.Term == 0 || p.Term == a.term && p.Tag.Number > a.fences[p.Tag.Origin] {
		return nil
	}
	return fmt.Errorf("%w: it arrived too late", env.ErrNotApplied)
}

// fence has checkFence refuse the commands up to last. The caller holds Replica.LockLog.
func (a *admission) fence(last batcher.Tag) error {
	before, known := a.fences[last.Origin]
	if !known && len(a.fences) >= maxFences {
		return env.ErrOverloaded
	}
	a.fences[last.Origin] = max(before, last.Number)
	return nil
}

func (a *admission) report(s Shortage) {
	now := a.env.Clock()
	until := now.Add(ShortageLasts)
	if s.IsFull {
		a.fullUntil.Store(&until)
	}
	if last := a.shortUntil.Swap(&until); last == nil || now.After(*last) {
		a.env.Logger.Warn("new holds, requests and sessions are refused, starting with clients that have many: "+
			"a member's memory is short; release some, or give that member more memory",
			"member", memberid.Display(s.Member))
	}
}
