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

// snapshotInstall is W11: a follower with Config.Large held references is paused until the leader has
// dropped the entries that it lacks. It then installs the leader's snapshot beside its own table.
func snapshotInstall(ctx context.Context, b *bench) error {
	// Clients of the paused node would hang, and their locks would expire.
	b.Through = LeaderOnly
	table, err := b.newRefTable(ctx)
	if err != nil {
		return err
	}
	defer table.abandon()
	service, ok := b.Service.(system.Pauser)
	if !ok {
		return fmt.Errorf("nodes cannot be paused: %w", errors.ErrUnsupported)
	}
	if err := table.grow(ctx, b.Large); err != nil {
		return err
	}
	steady, err := b.resident(ctx)
	if err != nil {
		return err
	}
	leader, err := b.Service.Leader(ctx)
	if err != nil {
		return err
	}
	follower := (leader + 1) % len(steady)
	earlier, err := service.Installed(follower)
	if err != nil {
		return err
	}
	if err := service.Pause(follower); err != nil {
		return err
	}
	if err := errors.Join(b.outrun(ctx, service, leader), service.Resume(follower)); err != nil {
		return err
	}
	b.Progress("%s: node %d continues", b.workload.ID, follower+1)
	peak, took, err := b.watchInstall(ctx, service, follower, earlier)
	if err != nil {
		return err
	}
	b.line(fmt.Sprintf("%d held", b.Large),
		report.Of("steady MiB", measure.Median, float64(steady[follower])/(1<<20)),
		report.Of("peak MiB", measure.Median, float64(peak)/(1<<20)),
		report.Of("peak : steady", measure.Median, float64(peak)/float64(steady[follower])),
		report.Of("until installed s", measure.Median, took.Seconds()))
	return nil
}

// outrun writes log entries until the leader has begun and finished two snapshots. The first may come
// too early to drop the entries that a paused follower lacks.
func (b *bench) outrun(ctx context.Context, service system.Snapshotter, leader int) (err error) {
	b.Progress("%s: waiting for two snapshots of the leader", b.workload.ID)
	writer, err := b.dial(ctx, 1, "writer", system.ClientOptions{}) // a lone client gets an entry for each command
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, writer.close(ctx)) }()
	var watch snapshotWatch
	cycle := b.ownCycle(1)
	for end := time.Now().Add(outrunTimeout); watch.whole < 2; {
		if time.Now().After(end) {
			return fmt.Errorf("no two snapshots within %v: set --snapshot-entries in -node-args", outrunTimeout)
		}
		if _, err := cycle(ctx, 0, writer[0]); err != nil {
			return err
		}
		if err := watch.poll(service, leader); err != nil {
			return err
		}
	}
	return sleep(ctx, truncationTime)
}

// watchInstall waits until a node has installed more than earlier snapshots. It returns how long that
// took, and the node's highest resident memory until settleTime later.
func (b *bench) watchInstall(ctx context.Context, service system.Pauser, node, earlier int) (
	peak int64, took time.Duration, err error,
) {
	for begun := time.Now(); took == 0 || time.Since(begun) < took+settleTime; {
		size, failed := b.Service.Nodes()[node].Resident()
		installed, err := service.Installed(node)
		if err := errors.Join(failed, err, sleep(ctx, snapshotPoll)); err != nil {
			return 0, 0, err
		}
		peak = max(peak, size)
		switch {
		case took == 0 && installed > earlier:
			took = time.Since(begun)
		case took == 0 && time.Since(begun) > snapshotTimeout:
			return 0, 0, errors.New("the follower got no snapshot: set --trailing-logs below --snapshot-entries")
		}
	}
	return peak, took, nil
}
