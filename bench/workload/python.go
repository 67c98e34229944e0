package workload

import (
	"context"
	_ "embed"
	"fmt"
	"strconv"
	"strings"

	"lockd/bench/measure"
	"lockd/bench/report"
)

// oneLock is the program of J2. It reads the files in its arguments while it holds the lock.
const oneLock = `
import sys, lockd
with lockd.Client() as client, client.lock("a"):
    for path in sys.argv[1:]:
        open(path).read()
`

//go:embed cycles.py
var cyclesProgram string

// python returns the command line of a Python program. -P keeps the working directory out of the
// module path: bench/ has folders named lockd and redis.
func (b jobBench) python(program string, args ...string) []string {
	return append([]string{b.Python, "-P", "-c", program}, args...)
}

// lineOf is line for a system other than that of the round.
func (b jobBench) lineOf(system, setting string, metrics ...report.Metric) {
	other := *b.bench
	other.System = system
	other.line(setting, metrics...)
}

// pythonJob is J2.
func pythonJob(ctx context.Context, b jobBench) error {
	return b.measureJob(ctx, b.python(oneLock), b.python(oneLock, b.fifo()))
}

// pythonCycles is J4: it compares lockd's client with the same two requests over http.client.
func pythonCycles(ctx context.Context, b jobBench) error {
	output, err := b.run(ctx, b.python(cyclesProgram, fmt.Sprint(b.WarmUp.Seconds()), fmt.Sprint(b.Duration.Seconds())))
	if err != nil {
		return err
	}
	for line := range strings.Lines(output) {
		client, figure, _ := strings.Cut(strings.TrimSpace(line), " ")
		rate, err := strconv.ParseFloat(figure, 64)
		if err != nil {
			return err
		}
		b.lineOf(client, b.disk(), report.Of("cycles/s", measure.Median, rate))
	}
	return nil
}
