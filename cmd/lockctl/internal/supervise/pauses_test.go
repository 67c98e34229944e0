package supervise

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// These tests are about processes that get no processor time for seconds, or are stopped.

func awaitClosed(t *testing.T, closed <-chan struct{}, what string) {
	t.Helper()
	select {
	case <-closed:
	case <-time.After(30 * time.Second):
		t.Fatal(what)
	}
}

func TestAPauseAfterTheKillMakesNoSurvivors(t *testing.T) {
	k := killer{rounds: 1, beganAt: uptime() - 2*killTimeout}
	unreaped := exec.Command("sleep", "600")
	if err := unreaped.Start(); err != nil {
		t.Fatal(err)
	}
	if k.round(newTree(0, 0)); k.survivors != "" {
		t.Errorf("a process that has yet to be reaped is reported: %q", k.survivors)
	}
	_ = unreaped.Wait() // it was killed
}

func TestAnEmptyReportIsNotTheEndOfTheCommand(t *testing.T) {
	l := newLink(new(bytes.Buffer))
	for _, r := range []report{{}, {}, {Kind: reportFinished, Outcome: Outcome{Status: 9}}} {
		l.send(r)
	}
	p := &Process{config: shellConfig(t, ""), done: make(chan struct{}), finished: make(chan struct{}), link: l}
	go p.receiveReports()
	awaitClosed(t, p.finished, "the last report is never read")
	if got := p.Outcome(); got.Status != 9 {
		t.Errorf("the command ended with %+v", got)
	}
}

func TestACommandDoesNotStartAfterItsDeadline(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ran")
	t.Setenv("FILE", file)
	config := shellConfig(t, `: >"$FILE"`)
	config.TimeLeft = func() time.Duration { return -time.Millisecond }
	p := prepare(t, nil, nil, nil)
	err := p.Start(t.Context(), config)
	if err == nil {
		<-p.Done()
		p.Close()
	}
	if _, statErr := os.Stat(file); !errors.Is(err, ErrNoTimeLeft) || statErr == nil {
		t.Errorf("error %v; the command ran: %t", err, statErr == nil)
	}
}

func TestALeaseThatWasRenewedDuringASlowStartCounts(t *testing.T) {
	var calls atomic.Int64
	config := shellConfig(t, "sleep 0.5; exit 4")
	config.TimeLeft = func() time.Duration {
		if calls.Add(1) == 1 {
			return time.Nanosecond // over when the supervisor reads it
		}
		return time.Minute
	}
	if p, _ := start(t, config); p.Outcome().ExitCode() != 4 {
		t.Errorf("exit code %d", p.Outcome().ExitCode())
	}
}

func TestOnlyAKillAtTheDeadlineIsOverdue(t *testing.T) {
	for script, want := range map[string]bool{"echo ready; sleep 600": true, "kill -9 $$": false} {
		var left atomic.Int64
		left.Store(int64(time.Minute))
		config := shellConfig(t, script)
		config.TimeLeft = func() time.Duration { return time.Duration(left.Load()) }
		p, _ := start(t, config)
		if want {
			left.Store(0)
		}
		if p.Outcome().Overdue != want || p.Outcome().ExitCode() != 128+9 {
			t.Errorf("%s: overdue %t, exit code %d", script, p.Outcome().Overdue, p.Outcome().ExitCode())
		}
		p.Close()
	}
}

// awaitNoReaper waits until the reap of each earlier Process has returned. It would take the news that
// the next supervisor has stopped. lockctl has only one Process.
func awaitNoReaper(t *testing.T) {
	t.Helper()
	stacks := make([]byte, 1<<20)
	for deadline := time.Now().Add(30 * time.Second); ; <-time.After(time.Millisecond) {
		if !bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("(*Process).startSupervisor")) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("an earlier test has left a child process")
		}
	}
}

func TestTheEndOfTheCommandIsNoticedIfTheSupervisorIsStopped(t *testing.T) {
	awaitNoReaper(t)
	p, _ := start(t, shellConfig(t, "echo ready; exec sleep 600"))
	if err := errors.Join(p.supervisor.Signal(syscall.SIGSTOP), syscall.Kill(p.PID(), syscall.SIGTERM)); err != nil {
		t.Fatal(err)
	}
	awaitClosed(t, p.Done(), "the end of the command goes unnoticed")
}
