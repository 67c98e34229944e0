package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockd/bench/measure"
	"lockd/bench/report"
	"lockd/bench/system"
)

// sessions is W8: it measures the CPU time that many live sessions cost the leader when followers
// receive all their renewals.
func sessions(ctx context.Context, b *bench) (err error) {
	opener, ok := b.Service.(system.SessionOpener)
	if !ok {
		return errors.ErrUnsupported
	}
	leader, err := b.Service.Leader(ctx)
	if err != nil {
		return err
	}
	var followers []int
	for i := range b.Service.Nodes() {
		if i != leader {
			followers = append(followers, i)
		}
	}
	b.Progress("%s: opening %d sessions", b.workload.ID, b.Sessions)
	all, err := opener.OpenSessions(ctx, followers, b.Sessions, b.SessionTTL, b.Renew)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, all.Close(ctx)) }()
	// In the first period not all sessions are renewed yet. A few sessions are all renewed as a period
	// begins, so the measurement starts in the middle of one.
	if err := sleep(ctx, b.Renew*3/2); err != nil {
		return err
	}
	b.Progress("%s: renewing %d sessions every %v", b.workload.ID, b.Sessions, b.Renew)
	return b.measureSessions(ctx, all, leader)
}

// measureSessions measures for whole periods. No session may be lost.
func (b *bench) measureSessions(ctx context.Context, all system.Sessions, leader int) error {
	periods := max(1, int(b.Duration/b.Renew))
	length := time.Duration(periods) * b.Renew
	renewals := all.Renewals()
	before, err := b.nodeCPU()
	if err != nil {
		return err
	}
	if err := sleep(ctx, length); err != nil {
		return err
	}
	after, err := b.nodeCPU()
	if err != nil {
		return err
	}
	renewals = all.Renewals() - renewals
	lost, err := all.Lost()
	if err != nil {
		return err
	}
	now, err := b.Service.Leader(ctx)
	switch {
	case err != nil:
		return err
	case now != leader:
		return fmt.Errorf("the leader changed from node %d to %d during the measurement", leader, now)
	case lost > 0:
		return fmt.Errorf("%d sessions expired although they were renewed: %w", lost, ErrBroken)
	}
	share := func(node int) float64 {
		return 100 * (after[node] - before[node]).Seconds() / length.Seconds()
	}
	busiest := 0.0
	for i := range after {
		if i != leader {
			busiest = max(busiest, share(i))
		}
	}
	b.line(fmt.Sprintf("%d sessions", b.Sessions),
		report.Of("renewals/s", measure.Median, float64(renewals)/length.Seconds()),
		report.Of("leader CPU % of a core", measure.Median, share(leader)),
		report.Of("busiest follower %", measure.Median, busiest),
		report.Of("lost", measure.Sum, float64(lost)))
	return nil
}
