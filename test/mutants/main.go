package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// shownLines limits the test output below a mutant that was not caught.
const shownLines = 20

func main() {
	since := flag.String("since", "", "also run the mutants changed since this `commit` (without arguments: main)")
	jobs := flag.Int("jobs", 1, "how many mutants to run at a time")
	flag.Parse()
	if err := run(flag.Args(), *since, max(*jobs, 1)); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(names []string, since string, jobs int) error {
	all, err := loadTables(os.DirFS("."))
	if err != nil {
		return err
	}
	if len(names) == 0 && since == "" {
		since = "main"
	}
	selected, err := selectMutants(all, ".", names, since)
	if err != nil {
		return err
	}
	if len(selected) == 0 {
		fmt.Printf("No mutants were run: no change since %s affects any of the %d.\n", since, len(all))
		fmt.Println(`Use "make mutants SINCE=COMMIT" to look further back, or "make mutants MUTANTS=all".`)
		return nil
	}
	fmt.Printf("Running %d of %d mutants.\n", len(selected), len(all))
	return tryAll(selected, jobs)
}

// tryAll prints a line for each mutant, and fails unless all are caught.
func tryAll(mutants []mutant, jobs int) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	source, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source)
	if err := copyTree(source, "."); err != nil {
		return err
	}
	r := runner{source: source}
	var missed atomic.Int64
	var group errgroup.Group
	group.SetLimit(jobs)
	for _, m := range mutants {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error {
			start := time.Now()
			v, output := r.try(ctx, m)
			if v != caught {
				missed.Add(1)
			}
			if ctx.Err() == nil {
				fmt.Println(describe(m, v, time.Since(start), output))
			}
			return nil
		})
	}
	_ = group.Wait() // no goroutine returns an error
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	if missed.Load() > 0 {
		return fmt.Errorf("%d of %d not caught; see test/mutants/README.md", missed.Load(), len(mutants))
	}
	fmt.Printf("Caught %d of %[1]d.\n", len(mutants))
	return nil
}

func describe(m mutant, v verdict, took time.Duration, output string) string {
	summary := fmt.Sprintf("%-8s %-34s %4.0fs  %-18s %s", v, m.name, took.Seconds(), m.testDir, m.fault)
	if v == caught {
		return summary
	}
	lines := strings.Split(strings.TrimSpace(output), "\n")
	return summary + "\n    " + strings.Join(lines[max(0, len(lines)-shownLines):], "\n    ")
}
