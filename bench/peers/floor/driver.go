package floor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"

	"lockd/bench/process"
	"lockd/bench/system"
)

// Driver starts the servers. Path is a program that passes the arguments after "serve-floor" to Serve.
type Driver struct {
	Path   string
	Copies int
}

// Name is "floor".
func (Driver) Name() string { return "floor" }

// Check returns nil, because the program's own check covers Path.
func (Driver) Check() error { return nil }

// Start returns a system.Addressed.
func (d Driver) Start(ctx context.Context, site system.Site) (system.Service, error) {
	port, err := process.Ports(site.Port, d.Copies)
	if err != nil {
		return nil, err
	}
	s := &service{}
	for i := range d.Copies {
		s.addresses = append(s.addresses, fmt.Sprint("127.0.0.1:", port+i))
	}
	command := func(i int) process.Command {
		file := filepath.Join(site.Dir, fmt.Sprint("n", i+1))
		args := []string{"serve-floor", s.addresses[i], file}
		if i == d.Copies-1 { // the last to start leads
			args = append(args, s.addresses[:i]...)
		}
		return process.Command{Path: d.Path, Args: args, Log: file + ".log"}
	}
	ready := func(_ context.Context, i int) error {
		conn, err := net.Dial("tcp", s.addresses[i])
		if err != nil {
			return err
		}
		return conn.Close()
	}
	s.Group, err = process.StartGroup(ctx, process.Layout{Size: d.Copies, Command: command, Ready: ready, InTurn: true})
	if err != nil {
		return nil, err
	}
	return s, nil
}

type service struct {
	*process.Group
	addresses []string
}

// Addresses returns that of the leader.
func (s *service) Addresses() []string { return s.addresses[len(s.addresses)-1:] }

func (s *service) Leader(context.Context) (int, error) { return len(s.addresses) - 1, nil }

func (s *service) Dial(context.Context, system.ClientOptions) (system.Client, error) {
	return nil, errors.ErrUnsupported
}

func (s *service) Close() error { return s.KillAll() }
