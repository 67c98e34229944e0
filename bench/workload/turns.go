package workload

import (
	"context"
	"errors"
	"fmt"

	"lockd/bench/measure"
	"lockd/bench/report"
	"lockd/bench/system"
)

const (
	// turns is how often each of two services is measured, and turnsPerDuration how many turns last
	// one Config.Duration.
	turns, turnsPerDuration = 20, 10
	// mostTurns bounds the turns, with those that are repeated.
	mostTurns = 5 * turns
)

// A side is one of two services whose cycles are compared.
type side struct {
	*bench
	clients clients
	// latencies are those of the turns that count.
	latencies measure.Histogram
}

// compareWithFew compares the cycles of the service with those of a second one that has few locks. The
// two take short turns, because a machine's speed changes by more than they differ.
func (b *bench) compareWithFew(ctx context.Context, held int) (err error) {
	if b.StartSecond == nil {
		return nil
	}
	few := &bench{b.Round, b.workload}
	if few.Service, err = b.StartSecond(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, few.Service.Close()) }()
	holder, err := few.dial(ctx, 1, "holder", system.ClientOptions{TTL: sessionTTL, Shared: true})
	if err != nil {
		return err
	}
	defer holder[0].Abandon()
	if err := few.fill(ctx, holder, 0, min(fewHeld, held)); err != nil {
		return err
	}
	sides := [2]*side{{bench: &bench{b.Round, b.workload}}, {bench: few}}
	for _, s := range sides {
		if s.clients, err = s.dial(ctx, cyclers, "client", system.ClientOptions{Shared: true}); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.clients.close(ctx)) }()
		if _, err := s.drive(ctx, s.clients, s.ownCycle(cyclers)); err != nil { // a new server is slower
			return err
		}
		s.WarmUp, s.Duration = s.WarmUp/turnsPerDuration, s.Duration/turnsPerDuration
	}
	if err := takeTurns(ctx, sides); err != nil {
		return err
	}
	ratio := func(name string, of func(*side) float64) report.Metric {
		return report.Of(name, measure.Median, of(sides[0])/of(sides[1]))
	}
	b.line(fmt.Sprintf("%d held / %d held, in turns", held, min(fewHeld, held)),
		ratio("cycles/s ratio", func(s *side) float64 { return float64(s.latencies.Count()) }),
		ratio("p99 ratio", func(s *side) float64 { return s.latencies.Quantile(0.99).Seconds() }))
	return nil
}

// takeTurns measures both sides in turns. It repeats the turns during which a node wrote a snapshot: that
// slows down whichever side is being measured, so measureSnapshots measures it by itself.
func takeTurns(ctx context.Context, sides [2]*side) error {
	kept := 0
	for range mostTurns {
		before, wasWriting, err := snapshotsOf(sides)
		if err != nil {
			return err
		}
		var results [2]*result
		for i, s := range sides {
			if results[i], err = s.drive(ctx, s.clients, s.ownCycle(cyclers)); err != nil {
				return err
			}
		}
		after, _, err := snapshotsOf(sides)
		if err != nil {
			return err
		}
		if wasWriting || after != before {
			continue
		}
		for i, s := range sides {
			s.latencies.Merge(&results[i].latencies)
		}
		if kept++; kept == turns {
			return nil
		}
	}
	return fmt.Errorf("only %d of %d turns had no snapshot: take fewer with -node-args", kept, mostTurns)
}

// snapshotsOf returns how many snapshots all nodes have begun, and whether any is being written.
func snapshotsOf(sides [2]*side) (begun int, writing bool, err error) {
	for _, s := range sides {
		for node := range s.Service.Nodes() {
			n, now, err := s.Service.(system.Snapshotter).Snapshots(node)
			if err != nil {
				return 0, false, err
			}
			begun, writing = begun+n, writing || now
		}
	}
	return begun, writing, nil
}
