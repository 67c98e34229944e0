package workload

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockd/bench/report"
	"lockd/bench/system"
)

func (f *fake) MemoryLimitMiB() int { return 256 }

func (f *fake) ClientAddress(node int) string { return fmt.Sprint("n", node) }

// PeakResident is highest on the first leader.
func (f *fake) PeakResident(node int) (int64, error) { return int64(3-node) << 20, nil }

func (f *fake) NewFleetClient(system.DialFunc, time.Duration) (system.FleetClient, error) {
	return &fakeFleetClient{fakeClient: fakeClient{fake: f}}, nil
}

type fakeFleetClient struct {
	fakeClient
	hold system.Hold
}

// Lock never serves the client with the number 7.
func (c *fakeFleetClient) Lock(ctx context.Context, lock string) (err error) {
	if strings.HasSuffix(lock, ".7") {
		<-ctx.Done()
		return ctx.Err()
	}
	c.hold, err = c.TryLock(ctx, lock)
	return err
}

func (c *fakeFleetClient) Lost() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.holds[c.hold.Lock] != c.hold
}

func (c *fakeFleetClient) Unlock(ctx context.Context) error { return c.fakeClient.Unlock(ctx, c.hold) }

// faultyFleet records the faults. Each of them costs a different number of locks, one TTL later.
type faultyFleet struct {
	*fake
	events []string
}

func (f *faultyFleet) fault(verb string, node int, clients ...int) error {
	f.events = append(f.events, fmt.Sprint(verb, node))
	for _, client := range clients {
		time.AfterFunc(smallConfig().FleetTTL, func() {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.free(fmt.Sprint("f1.r0.kept.", client))
		})
	}
	return nil
}

func (f *faultyFleet) Kill(node int) error {
	return errors.Join(f.fault("kill", node, 0), f.fake.Kill(node))
}

func (f *faultyFleet) Pause(node int) error { return f.fault("pause", node, 1, 2) }

func (f *faultyFleet) Restart(_ context.Context, node int) error { return f.fault("start", node) }

func (f *faultyFleet) Nodes() []system.Node {
	return []system.Node{fleetNode{fleet: f}, fleetNode{fleet: f, index: 1}, fleetNode{fleet: f, index: 2}}
}

type fleetNode struct {
	node
	fleet *faultyFleet
	index int
}

func (n fleetNode) Stop() error { return n.fleet.fault("stop", n.index, clientsPerPart+n.index) }

// CPU grows by a tenth of a core.
func (fleetNode) CPU() (time.Duration, error) { return time.Duration(time.Now().UnixNano() / 10), nil }

func TestAFleetCountsTheLocksThatEachFaultCosts(t *testing.T) {
	for _, c := range []struct {
		workload, events string
		want             map[string]float64
	}{
		{"F1", "kill0 start0 pause1 kill1 start1 stop0 start0 stop1 start1 stop2 start2", map[string]float64{
			"locks lost": 6, "lost while starting or calm": 0, "got no lock": 1, "peak node MiB": 3,
			"lost by killed leader": 1, "lost by silent leader": 2, "lost by rolling restart": 3,
		}},
		{"F2", "", map[string]float64{
			"locks lost": 0, "idle CPU % of a core": 30, "failed cycles": 0,
			"slowest cycle ms": milliseconds(2 * (callTime + snapshotDelay)),
		}},
	} {
		chosen, err := Choose([]string{c.workload})
		if err != nil {
			t.Fatal(err)
		}
		var found report.Report
		service := &faultyFleet{fake: newFake(faults{})}
		round := Round{Config: smallConfig(), Service: service, Report: found.Add, Progress: t.Logf}
		round.Fleet = clientsPerPart + 10
		synctest.Test(t, func(t *testing.T) { err = chosen[0].Run(t.Context(), round) })
		if got := strings.Join(service.events, " "); err != nil || got != c.events {
			t.Errorf("%s: %v, faults %q, want %q", c.workload, err, got, c.events)
		}
		for metric, want := range c.want {
			if got := value(t, found, clientCount(round.Fleet)+", 256 MiB", metric); got != want {
				t.Errorf("%s: %s is %v, want %v", c.workload, metric, got, want)
			}
		}
	}
}
