package workload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"lockd/bench/internal/holding"
)

type fleetFault struct {
	// flag is the name in Config.FleetFaults.
	flag, name string
	// run returns when all nodes are ready again, and each client knows of its loss.
	run func(*fleet, context.Context) error
}

var fleetFaults = []fleetFault{
	{"kill", "killed leader", (*fleet).killLeader},
	{"silence", "silent leader", (*fleet).silenceLeader},
	{"outage", "outage", (*fleet).cutOff},
	{"restart", "rolling restart", (*fleet).restartInTurn},
}

func findFleetFault(flag string) (fleetFault, error) {
	i := slices.IndexFunc(fleetFaults, func(fault fleetFault) bool { return fault.flag == flag })
	if i < 0 {
		return fleetFault{}, fmt.Errorf("there is no fault %q; there are kill, silence, outage and restart", flag)
	}
	return fleetFaults[i], nil
}

// measureFaults takes the fleet through the faults of F1, and records the locks and connections that each costs.
func (f *fleet) measureFaults(ctx context.Context) error {
	before, err := f.stats()
	if err != nil {
		return err
	}
	for _, flag := range f.FleetFaults {
		fault, err := findFleetFault(flag)
		if err != nil {
			return err
		}
		f.moved = 0
		if err := fault.run(f, ctx); err != nil {
			return fmt.Errorf("%s: %w", fault.name, err)
		}
		after, err := f.stats()
		if err != nil {
			return err
		}
		made := after.Connections - before.Connections
		f.Progress("%d clients had to move, and the fleet made %d connections; open: %v", f.moved, made, after.Open)
		f.record("lost by "+fault.name, float64(after.Lost-before.Lost))
		f.record("connections/move at "+fault.name, float64(made)/float64(max(f.moved, 1)))
		before = after
	}
	return nil
}

// countMoves counts the clients that need a new connection if the node fails now.
func (f *fleet) countMoves(node int) error {
	stats, err := f.stats()
	f.moved += stats.Only[f.service.ClientAddress(node)]
	return err
}

// awaitLosses waits until a client that has not renewed its lease since the fault knows of its loss.
func (f *fleet) awaitLosses(ctx context.Context) error { return sleep(ctx, f.FleetTTL+lossNoticeTime) }

func (f *fleet) killLeader(ctx context.Context) error {
	leader, err := f.Service.Leader(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(f.countMoves(leader), f.kill(leader)); err != nil {
		return err
	}
	f.Progress("killed the leader, node %d", leader+1)
	if err := f.awaitLosses(ctx); err != nil {
		return err
	}
	return f.Service.Restart(ctx, leader)
}

func (f *fleet) silenceLeader(ctx context.Context) error {
	service, ok := f.Service.(interface{ Pause(node int) error })
	if !ok {
		return fmt.Errorf("pause a node: %w", errors.ErrUnsupported)
	}
	leader, err := f.Service.Leader(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(f.countMoves(leader), service.Pause(leader)); err != nil {
		return err
	}
	f.Progress("paused the leader, node %d", leader+1)
	if err := f.awaitLosses(ctx); err != nil {
		return err
	}
	if err := f.kill(leader); err != nil {
		return err
	}
	return f.Service.Restart(ctx, leader)
}

// cutOff drops all packets from and to the clients for two thirds of their TTL. Each client counts as one that moves.
func (f *fleet) cutOff(ctx context.Context) error {
	outage, table := f.FleetTTL*2/3, fmt.Sprint("table ip lockd_bench_", os.Getpid())
	err := nft(fmt.Sprintf(`%s {
		chain input {
			type filter hook input priority 0
			ip saddr %[2]s drop
			ip daddr %[2]s drop
		}
	}`, table, holding.Network))
	if err != nil {
		return err
	}
	f.Progress("cut off the clients for %v", outage)
	f.moved = f.Fleet
	if err := errors.Join(sleep(ctx, outage), nft("delete "+table)); err != nil {
		return err
	}
	return f.awaitLosses(ctx)
}

func nft(script string) error {
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(script + "\n")
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft, which needs root: %w: %s", err, output)
	}
	return nil
}

func (f *fleet) kill(node int) error {
	if err := f.readPeaks(); err != nil {
		return err
	}
	return f.Service.Kill(node)
}

// restartInTurn stops each node with SIGTERM and starts it again. It does not pause between the nodes.
func (f *fleet) restartInTurn(ctx context.Context) error {
	for i, node := range f.Service.Nodes() {
		process, ok := node.(interface{ Stop() error })
		if !ok {
			return fmt.Errorf("stop a node: %w", errors.ErrUnsupported)
		}
		if err := errors.Join(f.readPeaks(), f.countMoves(i)); err != nil {
			return err
		}
		f.Progress("stopping node %d", i+1)
		if err := process.Stop(); err != nil {
			return err
		}
		if err := f.Service.Restart(ctx, i); err != nil {
			return err
		}
		f.Progress("node %d is ready", i+1)
	}
	return f.awaitLosses(ctx)
}
