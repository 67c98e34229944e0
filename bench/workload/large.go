package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/bench/measure"
	"lockd/bench/report"
	"lockd/bench/system"
)

// largeTable is W9: it measures the cost of a cycle with 10, 10 000 and Config.Large held locks, and then the
// memory, the delays by snapshots and the time of a restart with the most.
func largeTable(ctx context.Context, b *bench) (err error) {
	snapshots, ok := b.Service.(system.Snapshotter)
	if !ok {
		return fmt.Errorf("snapshots cannot be observed: %w", errors.ErrUnsupported)
	}
	all, err := b.dial(ctx, fillers, "holder", system.ClientOptions{TTL: sessionTTL, Shared: true})
	if err != nil {
		return err
	}
	// The locks end with their sessions. Releasing them one by one would take minutes.
	defer func() {
		for _, client := range all {
			client.Abandon()
		}
	}()
	held, before := 0, []int64(nil)
	for _, size := range slices.Compact([]int{min(10, b.Large), min(10_000, b.Large), b.Large}) {
		if err := b.fill(ctx, all, held, size); err != nil {
			return err
		}
		held = size
		if err := b.measureCycles(ctx, held); err != nil {
			return err
		}
		if before == nil { // the servers are warm, and few locks are held
			if before, err = b.resident(ctx); err != nil {
				return err
			}
		}
	}
	if err := b.measureMemory(ctx, held, before); err != nil {
		return err
	}
	if err := b.measureSnapshots(ctx, held, snapshots); err != nil {
		return err
	}
	return b.measureRestart(ctx, held)
}

// fill acquires the locks with the numbers from to to-1.
func (b *bench) fill(ctx context.Context, all clients, from, to int) error {
	begun := time.Now()
	err := each(ctx, len(all), len(all), func(ctx context.Context, i int) error {
		for n := from + i; n < to; n += len(all) {
			if _, err := all[i].TryLock(ctx, b.heldLock(n)); err != nil {
				return err
			}
		}
		return nil
	})
	b.Progress("%s: %d held, after %.1f s", b.workload.ID, to, time.Since(begun).Seconds())
	return err
}

// measureCycles measures cycles with the current number of held locks.
func (b *bench) measureCycles(ctx context.Context, held int) error {
	return b.measure(ctx, cyclers, system.ClientOptions{Shared: true}, "cycles", fmt.Sprintf("%d held", held), b.ownCycle(cyclers))
}

// measureMemory reports how much the locks have added to the memory of the nodes. Garbage counts.
func (b *bench) measureMemory(ctx context.Context, held int, before []int64) error {
	if err := sleep(ctx, garbageTime); err != nil {
		return err
	}
	after, err := b.resident(ctx)
	if err != nil {
		return err
	}
	grown, whole := make([]float64, len(after)), make([]float64, len(after))
	for i := range after {
		grown[i] = float64(after[i]-before[i]) / float64(held)
		whole[i] = float64(after[i]) / float64(held)
	}
	b.line(fmt.Sprintf("%d held, resident", held),
		report.Of("grown bytes/lock, median node", measure.Median, measure.Median.Of(grown)),
		report.Of("grown bytes/lock, largest node", measure.Median, slices.Max(grown)),
		report.Of("all bytes/lock, largest node", measure.Median, slices.Max(whole)),
		report.Of("largest node MiB", measure.Median, float64(slices.Max(after))/(1<<20)))
	return nil
}

// measureRestart kills a follower and measures the time until it is ready again.
func (b *bench) measureRestart(ctx context.Context, held int) error {
	leader, err := b.Service.Leader(ctx)
	if err != nil {
		return err
	}
	follower := (leader + 1) % len(b.Service.Nodes())
	if err := b.Service.Kill(follower); err != nil {
		return err
	}
	begun := time.Now()
	if err := b.Service.Restart(ctx, follower); err != nil {
		return err
	}
	took := time.Since(begun)
	after, err := b.resident(ctx)
	if err != nil {
		return err
	}
	b.line(fmt.Sprintf("%d held, restart", held),
		report.Of("until ready s", measure.Median, took.Seconds()),
		report.Of("all bytes/lock then", measure.Median, float64(after[follower])/float64(held)))
	return nil
}
