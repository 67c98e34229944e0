package workload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"lockd/bench/measure"
	"lockd/bench/process"
	"lockd/bench/report"
	"lockd/bench/system"
)

// Callers returns the workloads that run a Program.
func Callers() []Workload {
	return []Workload{
		{"C1", "callers share one client; each acquires and releases a lock of its own", asProgram(ownLockCallers)},
		{"C2", "callers share one client; all wait for one lock and release it at once", asProgram(oneLockCallers)},
	}
}

// Program is a driver whose service is used by a separate process, through a client library.
//
// The process finds the nodes in LOCKD_ADDR. It uses a short TTL and first takes a lock, the witness,
// which it loses if its callers hold up the keepalives. For each line "CALLERS LOCKS MILLISECONDS" of
// its input, it makes that many callers acquire and release that many locks for that long. When all
// have returned, it prints "CYCLES SECONDS LOST WITNESS_LOST": three numbers and a boolean.
type Program struct {
	// Driver must start a system.Addressed.
	system.Driver
	Label   string
	Command []string
	// WarmUp is how long the process runs before the first setting, so that it can compile its code.
	WarmUp time.Duration
}

// Name is the label.
func (p Program) Name() string { return p.Label }

// Start starts the service. The workload starts the process.
func (p Program) Start(ctx context.Context, site system.Site) (system.Service, error) {
	service, err := p.Driver.Start(ctx, site)
	if err != nil {
		return nil, err
	}
	return programService{service, service.(system.Addressed), p}, nil
}

type programService struct {
	system.Service
	system.Addressed
	program Program
}

// programBench is a round of one of Callers.
type programBench struct {
	*bench
	pid    int
	input  io.Writer
	output io.Reader
	// lost counts the leases that were lost since the last line of the report, also in warm-ups.
	lost        int
	witnessLost bool
}

func asProgram(run func(*programBench) error) func(context.Context, *bench) error {
	return func(ctx context.Context, b *bench) error {
		service, ok := b.Service.(programService)
		if !ok {
			return fmt.Errorf("only 'make bench-clients' runs it: %w", errors.ErrUnsupported)
		}
		ctx, kill := context.WithCancel(ctx)
		defer kill()
		cmd := exec.CommandContext(ctx, service.program.Command[0], service.program.Command[1:]...)
		cmd.Env = b.environment("LOCKD_ADDR=" + strings.Join(service.Addresses(), ","))
		var stderr strings.Builder
		cmd.Stderr = &stderr
		p, err := b.startProgram(cmd)
		if err != nil {
			return err
		}
		err = p.warmUp(service.program.WarmUp)
		if err == nil {
			err = run(p)
		}
		kill()
		_ = cmd.Wait() // it reports the kill
		if err != nil {
			return fmt.Errorf("%w: %s", err, stderr.String())
		}
		return nil
	}
}

// environment returns the variables of a program. It gets none of this process but PATH, so that no
// proxy or other cluster interferes.
func (b *bench) environment(more ...string) []string {
	return append(more, "PATH="+os.Getenv("PATH"), "HOME="+b.Dir, "PYTHONPATH="+b.PythonPath)
}

func (b *bench) startProgram(cmd *exec.Cmd) (*programBench, error) {
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &programBench{bench: b, pid: cmd.Process.Pid, input: input, output: bufio.NewReader(output)}, nil
}

// warmUp runs many callers and then one, because a client uses a stream for many and HTTP for one.
func (p *programBench) warmUp(duration time.Duration) error {
	for _, callers := range []int{warmUpCallers, 1} {
		if _, _, err := p.call(callers, callers, duration/2); err != nil {
			return err
		}
	}
	return nil
}

// ownLockCallers is C1.
func ownLockCallers(p *programBench) error {
	for _, n := range p.Clients {
		if err := p.measureCallers(n, n); err != nil {
			return err
		}
	}
	return nil
}

// oneLockCallers is C2.
func oneLockCallers(p *programBench) error { return p.measureCallers(p.Waiters[0], 1) }

// call sends one line to the program and waits for its result.
func (p *programBench) call(callers, locks int, duration time.Duration) (cycles, seconds float64, err error) {
	if _, err := fmt.Fprintln(p.input, callers, locks, duration.Milliseconds()); err != nil {
		return 0, 0, err
	}
	var lost int
	var witnessLost bool
	if _, err := fmt.Fscanln(p.output, &cycles, &seconds, &lost, &witnessLost); err != nil {
		return 0, 0, fmt.Errorf("read the result of %d callers: %w", callers, err)
	}
	p.lost += lost
	if witnessLost && !p.witnessLost {
		p.witnessLost = true
		p.lost++
	}
	return cycles, seconds, nil
}

// measureCallers reports one setting.
func (p *programBench) measureCallers(callers, locks int) error {
	setting := strings.Replace(clientCount(callers), "client", "caller", 1)
	p.Progress("%s: %s", p.workload.ID, setting)
	if _, _, err := p.call(callers, locks, connectTime); err != nil {
		return err
	}
	clientBefore, serversBefore, err := p.cpu()
	if err != nil {
		return err
	}
	cycles, seconds, err := p.call(callers, locks, p.Duration)
	if err != nil {
		return err
	}
	client, servers, err := p.cpu()
	if err != nil {
		return err
	}
	p.line(setting,
		report.Of("cycles/s", measure.Median, cycles/seconds),
		report.Of("client CPU µs", measure.Median, float64((client-clientBefore).Microseconds())/cycles),
		report.Of("all nodes' CPU µs", measure.Median, float64((servers-serversBefore).Microseconds())/cycles),
		report.Of("lost leases", measure.Sum, float64(p.lost)))
	p.lost = 0
	return nil
}

// cpu returns the CPU time of the program, and that of all nodes together.
func (p *programBench) cpu() (client, servers time.Duration, err error) {
	nodes, err := p.nodeCPU()
	if err != nil {
		return 0, 0, err
	}
	for _, node := range nodes {
		servers += node
	}
	client, err = process.CPU(p.pid)
	return client, servers, err
}
