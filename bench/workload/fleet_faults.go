package workload

import (
	"context"
	"errors"
	"fmt"
)

// measureFaults takes the fleet through the faults of F1, and records the locks that each one costs.
// Each fault returns when all nodes are ready again.
func (f *fleet) measureFaults(ctx context.Context) error {
	before, err := f.stats()
	if err != nil {
		return err
	}
	for _, fault := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"killed leader", f.killLeader},
		{"silent leader", f.silenceLeader},
		{"rolling restart", f.restartInTurn},
	} {
		if err := fault.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", fault.name, err)
		}
		after, err := f.stats()
		if err != nil {
			return err
		}
		f.record("lost by "+fault.name, float64(after.Lost-before.Lost))
		before = after
	}
	return nil
}

// awaitLosses waits until a client that has not renewed its lease since the fault knows of its loss.
func (f *fleet) awaitLosses(ctx context.Context) error { return sleep(ctx, f.FleetTTL+lossNoticeTime) }

// killLeader also records the attempts to connect until the node is started again.
func (f *fleet) killLeader(ctx context.Context) error {
	leader, err := f.Service.Leader(ctx)
	if err != nil {
		return err
	}
	before, err := f.stats()
	if err != nil {
		return err
	}
	if err := f.kill(leader); err != nil {
		return err
	}
	f.Progress("killed the leader, node %d", leader+1)
	if err := f.awaitLosses(ctx); err != nil {
		return err
	}
	after, err := f.stats()
	if err != nil {
		return err
	}
	f.record("dials/client after the kill", float64(after.Dials-before.Dials)/float64(f.Fleet))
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
	if err := service.Pause(leader); err != nil {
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
		if err := f.readPeaks(); err != nil {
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
