package process

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"lockd/bench/system"
)

// Layout describes the processes of a service.
type Layout struct {
	// Size is their number.
	Size int
	// Command returns the command of process i. It is called for every start.
	Command func(i int) Command
	// Ready returns nil if process i is ready.
	Ready func(ctx context.Context, i int) error
	// InTurn starts each process only when those before it are ready.
	InTurn bool
}

// A Group has the processes of a service. It is safe for concurrent use.
type Group struct {
	layout Layout

	mu  sync.Mutex
	all []*Process
}

// StartGroup starts all processes and returns when all are ready. The caller must call Stop or KillAll.
func StartGroup(ctx context.Context, layout Layout) (*Group, error) {
	g := &Group{layout: layout, all: make([]*Process, layout.Size)}
	for i := range layout.Size {
		err := g.launch(i)
		if err == nil && layout.InTurn {
			err = g.awaitReady(ctx)
		}
		if err != nil {
			return nil, errors.Join(err, g.Stop())
		}
	}
	if err := g.awaitReady(ctx); err != nil {
		return nil, errors.Join(err, g.Stop())
	}
	return g, nil
}

func (g *Group) launch(i int) error {
	p, err := Start(g.layout.Command(i))
	if err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.all[i] = p
	return nil
}

func (g *Group) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for i, p := range g.Processes() {
		for p != nil { // nil: not started yet
			err := g.layout.Ready(ctx, i)
			if err == nil {
				break
			}
			select {
			case <-p.Ended():
				return fmt.Errorf("server %d ended\n%s", i+1, p.LastLines())
			case <-ctx.Done():
				return fmt.Errorf("server %d is not ready: %w: %w\n%s", i+1, ctx.Err(), err, p.LastLines())
			case <-time.After(readyPoll):
			}
		}
	}
	return nil
}

// Processes returns the current processes in order.
func (g *Group) Processes() []*Process {
	g.mu.Lock()
	defer g.mu.Unlock()
	return append([]*Process(nil), g.all...)
}

// Nodes returns the processes as system.Nodes.
func (g *Group) Nodes() []system.Node {
	var all []system.Node
	for _, p := range g.Processes() {
		all = append(all, p)
	}
	return all
}

// AwaitLeader calls leads for all processes until it returns true, and returns the index of that process.
func (g *Group) AwaitLeader(ctx context.Context, leads func(ctx context.Context, i int) bool) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for {
		for i := range g.layout.Size {
			if leads(ctx, i) {
				return i, nil
			}
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("no server leads: %w", ctx.Err())
		case <-time.After(readyPoll):
		}
	}
}

// Kill kills process i with SIGKILL and waits for its end.
func (g *Group) Kill(i int) error { return g.Processes()[i].Kill() }

// Pause suspends process i with SIGSTOP.
func (g *Group) Pause(i int) error { return g.Processes()[i].signal(syscall.SIGSTOP) }

// Resume lets process i continue after Pause.
func (g *Group) Resume(i int) error { return g.Processes()[i].signal(syscall.SIGCONT) }

// Restart starts process i after Kill, and returns when all processes are ready.
func (g *Group) Restart(ctx context.Context, i int) error {
	if err := g.launch(i); err != nil {
		return err
	}
	return g.awaitReady(ctx)
}

// Stop stops all processes at the same time.
func (g *Group) Stop() error { return g.each((*Process).Stop) }

// KillAll kills all processes with SIGKILL. Their files may then be incomplete.
func (g *Group) KillAll() error { return g.each((*Process).Kill) }

func (g *Group) each(end func(*Process) error) error {
	all := g.Processes()
	failed := make([]error, len(all))
	var ending sync.WaitGroup
	for i, p := range all {
		if p != nil {
			ending.Go(func() { failed[i] = end(p) })
		}
	}
	ending.Wait()
	return errors.Join(failed...)
}
