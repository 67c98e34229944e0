package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"lockd/bench/measure"
	"lockd/bench/report"
	"lockd/bench/system"
)

// mix lists the queries of W10, each with its share of a reader's turns. The web page's overviews have
// readers of their own: a node paces these queries, and all readers would soon be waiting for one.
var mix = []struct {
	view   system.View
	share  int
	isPage bool
}{
	{system.ViewName, 60, false}, {system.ViewRun, 24, false}, {system.ViewTree, 8, false},
	{system.ViewPage, 6, false}, {system.ViewStatus, 1, false}, {system.ViewMetrics, 1, false},
	{system.ViewOverview, 2, true}, {system.ViewFolders, 1, true}, {system.ViewSearch, 1, true},
}

// mixedQueries is W10: it measures cycles alone, each query alone and all together, with mediumTable
// and with Config.Large held references.
func mixedQueries(ctx context.Context, b *bench) error {
	table, err := b.newRefTable(ctx)
	if err != nil {
		return err
	}
	defer table.abandon()
	for _, size := range slices.Compact([]int{min(mediumTable, (b.Large+1)/2), b.Large}) {
		if err := table.grow(ctx, size); err != nil {
			return err
		}
		if err := b.measureMix(ctx, table); err != nil {
			return err
		}
	}
	return nil
}

// measureMix reports the lines of one size of the table.
func (b *bench) measureMix(ctx context.Context, table *refTable) (err error) {
	writers, err := b.dial(ctx, cyclers, "writer", system.ClientOptions{Shared: true, References: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, writers.close(ctx)) }()
	viewers, err := b.dial(ctx, readers, "reader", system.ClientOptions{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, viewers.close(ctx)) }()
	if _, ok := viewers[0].(system.Viewer); !ok {
		return fmt.Errorf("it lacks the queries: %w", errors.ErrUnsupported)
	}
	idle, err := table.timeViews(ctx, viewers[0])
	if err != nil {
		return err
	}
	alone, err := b.drive(ctx, writers, b.ownCycle(cyclers))
	if err != nil {
		return err
	}
	b.Progress("%s: queries and cycles", b.workload.ID)
	mixed, queries, err := b.driveMix(ctx, table, writers, viewers)
	if err != nil {
		return err
	}
	held := fmt.Sprintf("%d held, ", len(table.holds))
	b.line(held+"cycles alone", alone.metrics("cycles")...)
	b.line(held+"cycles with queries", mixed.metrics("cycles")...)
	all := &result{elapsed: b.Duration}
	for i := range queries {
		all.latencies.Merge(&queries[i].counts)
	}
	b.line(held+"all queries", all.speed("queries")...)
	for i := range queries {
		one := &result{elapsed: b.Duration, latencies: queries[i].counts}
		b.line(held+string(mix[i].view), append(one.speed("queries"), report.Of("idle ms", measure.Median, idle[i]))...)
	}
	return nil
}

// driveMix returns the result of the writers' cycles, and the latencies of each query of mix.
func (b *bench) driveMix(ctx context.Context, table *refTable, writers, viewers clients) (*result, []histogram, error) {
	turns := make(map[bool][]int) // indexes of mix, by isPage
	for i, query := range mix {
		turns[query.isPage] = append(turns[query.isPage], slices.Repeat([]int{i}, query.share)...)
	}
	cycle, queries := b.ownCycle(len(writers)), make([]histogram, len(mix))
	start := time.Now().Add(b.WarmUp)
	cycleOrQuery := func(ctx context.Context, i int, client system.Client) (time.Duration, error) {
		if i < len(writers) {
			return cycle(ctx, i, client)
		}
		mine := turns[i < len(writers)+pageReaders]
		query := mine[rand.N(len(mine))]
		took, err := table.view(ctx, client, mix[query].view)
		if since := time.Since(start); since >= 0 && since < b.Duration {
			queries[query].record(took)
		}
		return -1, err
	}
	cycles, err := b.drive(ctx, slices.Concat(writers, viewers), cycleOrQuery)
	return cycles, queries, err
}

// timeViews returns the median time of each query of mix without other load, in milliseconds.
func (t *refTable) timeViews(ctx context.Context, client system.Client) (medians []float64, err error) {
	for _, query := range mix {
		var times []float64
		for range idleQueries {
			took, err := t.view(ctx, client, query.view)
			if err != nil {
				return nil, err
			}
			times = append(times, milliseconds(took))
		}
		medians = append(medians, measure.Median.Of(times))
	}
	return medians, nil
}

// view times a query about a random hold.
func (t *refTable) view(ctx context.Context, client system.Client, view system.View) (time.Duration, error) {
	begun := time.Now()
	err := client.(system.Viewer).View(ctx, view, t.holds[rand.N(len(t.holds))])
	return time.Since(begun), err
}
