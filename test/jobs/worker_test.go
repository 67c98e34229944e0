package jobs

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const (
	stepTime = 10 * time.Millisecond
	// cleanUpTime is long enough for a second signal to arrive, and for the next job to start.
	cleanUpTime = 600 * time.Millisecond
	briefTime   = 100 * time.Millisecond
)

// The manners of a worker.
const (
	// brief works for briefTime.
	brief = "brief"
	// patient works until it gets a signal or the file JOURNAL.finish exists, and then cleans up.
	patient = "patient"
	// stubborn works until it is killed. Like a server, it takes its first HUP for a reload.
	stubborn = "stubborn"
)

// work is the program of all jobs. It exits when its journal is removed, so none outlives the test.
func work(journal, job, manner string) {
	signals := make(chan os.Signal, 16)
	for _, s := range []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	file, err := os.OpenFile(journal, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return
	}
	write := func(what string) { fmt.Fprintln(file, job, os.Getpid(), what) }
	var over <-chan time.Time
	if manner == brief {
		over = time.After(briefTime)
	}
	mayReload := manner == stubborn
	write("step")
	for steps := time.Tick(stepTime); exists(journal); {
		isAsked := false
		select {
		case s := <-signals:
			if s == syscall.SIGHUP && mayReload {
				mayReload = false
				continue
			}
			write(s.String())
			isAsked = true
		case <-steps:
			write("step")
			isAsked = exists(journal + ".finish")
		case <-over:
			write("done")
			return
		}
		if isAsked && over == nil && manner != stubborn {
			over = time.After(cleanUpTime)
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
