package rounds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"lockd/bench/report"
	"lockd/bench/system"
	"lockd/bench/workload"
)

// Plan is a measurement.
type Plan struct {
	Config workload.Config
	// Rounds is the number of rounds.
	Rounds int
	Steps  []Step
	// Dir is a directory on the disk to be measured. The files are removed afterwards, except those
	// of a failed service if Keep is set.
	Dir  string
	Keep bool
	// Port is the first loopback port; zero finds free ones.
	Port int
	// Progress receives messages.
	Progress io.Writer
}

// A Step is a workload and the services on which it runs.
type Step struct {
	Workload workload.Workload
	Drivers  []system.Driver
	// Rounds limits the number of rounds of this step, unless it is zero.
	Rounds int
	// Clients replaces Config.Clients, unless it is empty.
	Clients []int
}

// Run runs all steps in every round and adds results and failures to the report. Each run gets a new service. A
// workload that failed on a service is not repeated there.
func (p *Plan) Run(ctx context.Context, found *report.Report) {
	failed := make(map[string]bool)
	for round := range p.Rounds {
		for _, step := range p.Steps {
			if step.Rounds > 0 && round >= step.Rounds {
				continue
			}
			for i, driver := range step.Drivers {
				id := fmt.Sprint(step.Workload.ID, " ", i) // two drivers may share a name
				if failed[id] || ctx.Err() != nil {
					continue
				}
				fmt.Fprintf(p.Progress, "round %d of %d: %s on %s\n", round+1, p.Rounds, step.Workload.ID, driver.Name())
				err := p.once(ctx, step, driver, round, found)
				switch {
				case errors.Is(err, errors.ErrUnsupported):
					failed[id] = true
					fmt.Fprintf(p.Progress, "skipped: %v\n", err)
				case err != nil:
					failed[id] = true
					found.Failures = append(found.Failures, err.Error())
					fmt.Fprintf(p.Progress, "FAILED: %v\n", err)
				}
			}
		}
	}
	if ctx.Err() != nil {
		found.Failures = append(found.Failures, "ended early: "+context.Cause(ctx).Error())
	}
}

// once runs a workload on a new service.
func (p *Plan) once(ctx context.Context, step Step, driver system.Driver, round int, found *report.Report) (err error) {
	dir, err := os.MkdirTemp(p.Dir, "bench-")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil && !errors.Is(err, errors.ErrUnsupported) && p.Keep {
			fmt.Fprintf(p.Progress, "files of the failed service: %s\n", dir)
			return
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	service, err := driver.Start(ctx, system.Site{Dir: dir, Port: p.Port})
	if err != nil {
		return fmt.Errorf("start %s: %w", driver.Name(), err)
	}
	defer func() { err = errors.Join(err, service.Close()) }()
	config := p.Config
	if len(step.Clients) > 0 {
		config.Clients = step.Clients
	}
	return step.Workload.Run(ctx, workload.Round{
		Config: config, System: driver.Name(), Service: service, Dir: dir, Number: round, Report: found.Add,
		Progress: func(format string, args ...any) {
			fmt.Fprintf(p.Progress, "%s "+format+"\n", append([]any{time.Now().Format(time.TimeOnly)}, args...)...)
		},
	})
}
