package workload

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"lockd/bench/measure"
	"lockd/bench/report"
	"lockd/bench/system"
)

// Jobs returns the workloads that run programs against a system.JobService.
func Jobs() []Workload {
	return []Workload{
		{"J1", "one job, with TLS and a user: `lockctl run a -- true` and `etcdctl lock a true`", asJob(commandJob)},
		{"J2", "a Python program starts, takes one lock and exits, with TLS and a user", asJob(pythonJob)},
		{"J4", "one Python thread acquires and releases a lock, with TLS and a user", asJob(pythonCycles)},
		{"J5", "one job, without TLS: `lockctl run a -- true` and `etcdctl lock a true`", asJob(commandJob)},
	}
}

// jobBench is a round of one of Jobs.
type jobBench struct {
	*bench
	service system.JobService
}

func asJob(run func(context.Context, jobBench) error) func(context.Context, *bench) error {
	return func(ctx context.Context, b *bench) error {
		service, ok := b.Service.(system.JobService)
		if !ok {
			return fmt.Errorf("only 'make bench-peers' runs it: %w", errors.ErrUnsupported)
		}
		return run(ctx, jobBench{b, service})
	}
}

// commandJob is J1 and J5.
func commandJob(ctx context.Context, b jobBench) error {
	return b.measureJob(ctx, b.service.Job("a", "true"), b.service.Job("a", "cat", b.fifo()))
}

// disk returns the setting of the lines.
func (b jobBench) disk() string {
	if delay := b.service.FsyncDelay(); delay > 0 {
		return fmt.Sprintf("fsync of %g ms", milliseconds(delay))
	}
	return "fast disk"
}

func (b jobBench) fifo() string { return filepath.Join(b.Dir, "started") }

// measureJob reports the time of the command line quick and the log entries of the command line
// waiting. Both take one lock, and waiting reads b.fifo while it holds the lock.
func (b jobBench) measureJob(ctx context.Context, quick, waiting []string) error {
	median, err := b.timeProgram(ctx, quick)
	if err != nil {
		return err
	}
	if err := syscall.Mkfifo(b.fifo(), 0o600); err != nil {
		return err
	}
	before, total, err := b.countEntries(ctx, waiting)
	if err != nil {
		return err
	}
	b.line(b.disk(),
		report.Of("median ms", measure.Median, median),
		report.Of("log entries", measure.Median, float64(total)),
		report.Of("entries before the work starts", measure.Median, float64(before)))
	return nil
}

// run runs a program to its exit and returns its standard output.
func (b jobBench) run(ctx context.Context, line []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, b.Duration+programTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = b.environment(b.service.Environment()...)
	var stderr strings.Builder
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	output, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", line[0], err, stderr.String())
	}
	return string(output), nil
}

// timeProgram runs a command line for Duration and at least minRuns times. It returns the median
// time in milliseconds. The first run fills caches and does not count.
func (b jobBench) timeProgram(ctx context.Context, line []string) (float64, error) {
	var times []float64
	for end := time.Now().Add(b.Duration); len(times) <= minRuns || time.Now().Before(end); {
		begun := time.Now()
		if _, err := b.run(ctx, line); err != nil {
			return 0, err
		}
		times = append(times, milliseconds(time.Since(begun)))
		if err := sleep(ctx, b.service.FsyncDelay()); err != nil { // the slowest node finishes its fsync
			return 0, err
		}
	}
	return measure.Median.Of(times[1:]), nil
}
