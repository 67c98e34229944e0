package holding

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"time"

	"lockd/bench/system"
)

// childFlag is a child's first argument, and its assignment is the second. A program that does not
// call RunIfChild refuses the flag.
const childFlag = "-fleet-child"

// A Driver makes clients of a service that another process has started.
type Driver interface {
	Name() string
	NewFleetClient(site system.Site, dial system.DialFunc, ttl time.Duration) (system.FleetClient, error)
}

type assignment struct {
	Driver string
	Site   system.Site
	Config Config
}

// A Child is a Group in another process. It responds to each byte on its standard input with its Stats,
// and exits when that input closes, so it does not outlive its parent. It is not safe for concurrent use.
type Child struct {
	cmd       *exec.Cmd
	requests  io.WriteCloser
	responses *json.Decoder
}

// StartChild executes this program again, which must call RunIfChild with a Driver named driver. The
// caller must call Close.
func StartChild(ctx context.Context, config Config, driver string, site system.Site) (*Child, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	argument, err := json.Marshal(assignment{driver, site, config})
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program, childFlag, string(argument))
	cmd.Stderr = os.Stderr
	requests, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	responses, err := cmd.StdoutPipe()
	if err != nil {
		return nil, errors.Join(err, requests.Close())
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &Child{cmd, requests, json.NewDecoder(responses)}, nil
}

// Stats is Group.Stats. A child that fails prints its error to standard error.
func (c *Child) Stats() (stats Stats, err error) {
	if _, err = c.requests.Write([]byte{'\n'}); err == nil {
		err = c.responses.Decode(&stats)
	}
	if err != nil {
		return stats, fmt.Errorf("process %d of the fleet has exited: %w", c.cmd.Process.Pid, err)
	}
	return stats, nil
}

// Close waits for the child to exit. The sessions of its clients remain until they expire.
func (c *Child) Close() {
	_ = c.requests.Close()
	_ = c.cmd.Wait() // Stats reports a failure
}

// RunIfChild returns at once, unless StartChild has started this process. Then it never returns.
func RunIfChild(drivers ...Driver) {
	if len(os.Args) != 3 || os.Args[1] != childFlag {
		return
	}
	debug.SetGCPercent(childGCPercent)
	debug.SetMemoryLimit(childMemory)
	if err := serve(os.Args[2], drivers); !errors.Is(err, io.EOF) {
		fmt.Fprintf(os.Stderr, "process %d of the fleet: %v\n", os.Getpid(), err)
		os.Exit(1)
	}
	os.Exit(0)
}

// serve runs a Group and responds to the parent. It returns io.EOF when standard input closes.
func serve(argument string, drivers []Driver) error {
	var task assignment
	if err := json.Unmarshal([]byte(argument), &task); err != nil {
		return err
	}
	newClient := func(dial system.DialFunc, ttl time.Duration) (system.FleetClient, error) {
		for _, driver := range drivers {
			if driver.Name() == task.Driver {
				return driver.NewFleetClient(task.Site, dial, ttl)
			}
		}
		return nil, fmt.Errorf("there is no driver %q", task.Driver)
	}
	group := Start(context.Background(), task.Config, newClient) // runs until the process exits
	for {
		if _, err := os.Stdin.Read(make([]byte, 1)); err != nil {
			return err
		}
		stats, err := group.Stats()
		if err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(stats); err != nil {
			return err
		}
	}
}
