package workload

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"lockd/bench/internal/holding"
	"lockd/bench/measure"
	"lockd/bench/report"
	"lockd/bench/system"
)

// Fleets returns the workloads that use a system.FleetService.
func Fleets() []Workload {
	return []Workload{
		{"F1", "a fleet: separate Go clients hold one lock each, with TLS and one user, " +
			"through the faults of -fleet-faults", runFleet(true)},
		{"F2", "a calm fleet: F1 without the faults", runFleet(false)},
	}
}

// fleet is a round of F1 or F2.
type fleet struct {
	*bench
	service system.FleetService
	parts   []fleetPart
	// peak is the most memory that any node has had in RAM, in bytes.
	peak    int64
	metrics []report.Metric
	// moved counts the clients that have had to move in the present fault.
	moved int
}

// fleetPart is a holding.Child or a holding.Group.
type fleetPart interface {
	Stats() (holding.Stats, error)
	Close()
}

// runFleet returns F1 or F2. A lost lock is a figure and not ErrBroken, because the client was told of the loss.
func runFleet(withFaults bool) func(context.Context, *bench) error {
	return func(ctx context.Context, b *bench) error {
		service, ok := b.Service.(system.FleetService)
		if !ok {
			return fmt.Errorf("only 'make bench-peers' runs it: %w", errors.ErrUnsupported)
		}
		f := &fleet{bench: b, service: service}
		defer func() {
			for _, part := range f.parts {
				part.Close()
			}
		}()
		if err := f.measureCalm(ctx); err != nil {
			return err
		}
		if withFaults {
			if err := f.measureFaults(ctx); err != nil {
				return err
			}
		}
		return f.finish()
	}
}

// record prints a figure at once, and keeps it for the round's line.
func (f *fleet) record(name string, value float64) {
	f.Progress("%s: %.5g", name, value)
	f.metrics = append(f.metrics, report.Of(name, measure.Max, value))
}

// finish reports the round's line.
func (f *fleet) finish() error {
	if err := f.readPeaks(); err != nil {
		return err
	}
	f.record("peak node MiB", float64(f.peak)/(1<<20))
	stats, err := f.stats()
	if err != nil {
		return err
	}
	total := []report.Metric{report.Of("locks lost", measure.Max, float64(stats.Lost))}
	f.line(fmt.Sprintf("%s, %d MiB", clientCount(f.Fleet), f.service.MemoryLimitMiB()), append(total, f.metrics...)...)
	return nil
}

// measureCalm starts the fleet, cycles for one TTL, and leaves the holders idle for another.
func (f *fleet) measureCalm(ctx context.Context) error {
	// The cycling client connects first, so that its figures do not include a newcomer's wait.
	cycler, err := f.service.NewFleetClient(new(net.Dialer).DialContext, f.FleetTTL)
	if err != nil {
		return err
	}
	err = f.joinAndCycle(ctx, cycler)
	limited, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	_ = cycler.Close(limited) // an overloaded service may not respond
	if err != nil {
		return err
	}
	if err := f.measureIdleCPU(ctx); err != nil {
		return err
	}
	stats, err := f.stats()
	if err != nil {
		return err
	}
	open, busiest := 0, 0
	for _, n := range stats.Open {
		open += n
		busiest = max(busiest, n)
	}
	f.Progress("open connections: %v", stats.Open)
	f.record("busiest node % of connections", 100*float64(busiest)/float64(max(open, 1)))
	f.record("lost while starting or calm", float64(stats.Lost))
	return nil
}

func (f *fleet) joinAndCycle(ctx context.Context, cycler system.FleetClient) error {
	if err := f.cycle(ctx, cycler); err != nil {
		return err
	}
	if err := f.join(ctx); err != nil {
		return err
	}
	var slowest time.Duration // may be a cycle that failed
	failed := 0
	for end := time.Now().Add(f.FleetTTL); time.Now().Before(end); {
		begun := time.Now()
		if err := f.cycle(ctx, cycler); err != nil {
			failed++
		}
		slowest = max(slowest, time.Since(begun))
		if err := sleep(ctx, cyclePause); err != nil {
			return err
		}
	}
	f.record("slowest cycle ms", milliseconds(slowest))
	f.record("failed cycles", float64(failed))
	return nil
}

// lockWait is the longest wait for a lock.
func (f *fleet) lockWait() time.Duration { return 2 * f.FleetTTL }

func (f *fleet) cycle(ctx context.Context, client system.FleetClient) error {
	ctx, cancel := context.WithTimeout(ctx, f.lockWait())
	defer cancel()
	if err := client.Lock(ctx, f.lock("cycled")); err != nil {
		return err
	}
	return client.Unlock(ctx)
}

// join starts the parts in turn, so that their number does not change the rate at which clients start.
// It returns when each client holds its lock or has given up.
func (f *fleet) join(ctx context.Context) error {
	for first := 0; first < f.Fleet; first += clientsPerPart {
		count := min(clientsPerPart, f.Fleet-first)
		part, err := f.startPart(ctx, holding.Config{
			First: first, Count: count, Prefix: f.lock("kept."), TTL: f.FleetTTL, Wait: f.lockWait(),
		})
		if err != nil {
			return err
		}
		f.parts = append(f.parts, part)
		stats, err := f.await(ctx, func(s holding.Stats) bool { return s.Started == first+count })
		if err != nil {
			return err
		}
		f.Progress("started %d clients: %d got a lock, %d lost it", stats.Started, stats.Granted, stats.Lost)
	}
	stats, err := f.await(ctx, func(s holding.Stats) bool { return s.Granted+s.Failed == f.Fleet })
	if err != nil {
		return err
	}
	if stats.Failed > 0 {
		f.Progress("the first client without a lock: %s", stats.FirstFailure)
	}
	f.record("got no lock", float64(stats.Failed))
	return nil
}

// startPart starts a child process, or uses this one if the service has no site at which a child finds it.
func (f *fleet) startPart(ctx context.Context, config holding.Config) (fleetPart, error) {
	if service, ok := f.Service.(interface{ Site() system.Site }); ok {
		return holding.StartChild(ctx, config, f.System, service.Site())
	}
	return holding.Start(ctx, config, f.service.NewFleetClient), nil
}

// await returns the first counts for which isDone returns true.
func (f *fleet) await(ctx context.Context, isDone func(holding.Stats) bool) (holding.Stats, error) {
	for {
		stats, err := f.stats()
		if err != nil || isDone(stats) {
			return stats, err
		}
		if err := sleep(ctx, joinPoll); err != nil {
			return stats, err
		}
	}
}

// stats returns the sum over all parts.
func (f *fleet) stats() (sum holding.Stats, err error) {
	for _, part := range f.parts {
		stats, err := part.Stats()
		if err != nil {
			return sum, err
		}
		sum.Add(stats)
	}
	return sum, nil
}

// measureIdleCPU records the CPU time of all nodes during one TTL.
func (f *fleet) measureIdleCPU(ctx context.Context) error {
	before, err := f.nodesCPU()
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := sleep(ctx, f.FleetTTL); err != nil {
		return err
	}
	after, err := f.nodesCPU()
	if err != nil {
		return err
	}
	f.record("idle CPU % of a core", 100*float64(after-before)/float64(time.Since(begun)))
	return nil
}

func (f *fleet) nodesCPU() (sum time.Duration, err error) {
	for i, node := range f.Service.Nodes() {
		used, err := node.CPU()
		if err != nil {
			return 0, fmt.Errorf("node %d: %w", i+1, err)
		}
		sum += used
	}
	return sum, nil
}

// readPeaks updates f.peak. Call it before a node exits, because its figure is then gone.
func (f *fleet) readPeaks() error {
	for node := range f.Service.Nodes() {
		size, err := f.service.PeakResident(node)
		if err != nil {
			return fmt.Errorf("node %d: %w", node+1, err)
		}
		f.peak = max(f.peak, size)
	}
	return nil
}
