package supervise

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file stops the workers of a command that has failed, and spares its daemons. See DESIGN.md.

// workerStop is the progress of the state clearing. Its times are uptimes, and 0 until they are known.
type workerStop struct {
	// settleUntil is how long a busy process may delay the first signal.
	settleUntil time.Duration
	// drainUntil is when the readers of pipes are stopped, too.
	drainUntil time.Duration
	// killAt is when the processes that have got the stop signal get SIGKILL.
	killAt time.Duration
	// hasKilled says that SIGKILL has been sent and reported.
	hasKilled bool
	// wasClear says that the last list had only daemons. One list may miss a process that forks and exits.
	wasClear bool
}

// clearWorkers does one round of the state clearing.
func (s *supervisor) clearWorkers() {
	stop, now := &s.workerStop, uptime()
	workers, readers := s.sortRest(s.tree.list())
	isClear := len(workers)+len(readers) == 0
	if isClear && stop.wasClear {
		s.handle(restMayStay)
	}
	stop.wasClear = isClear
	if isClear || !s.relay.isIdle() {
		return
	}
	// A process that has only just been forked may be on its way to setsid or nohup.
	if now < stop.settleUntil && slices.ContainsFunc(workers, func(p process) bool { return p.isBusy }) {
		return
	}
	stop.settleUntil = 0
	if len(workers) == 0 && stop.drainUntil == 0 {
		*stop = workerStop{drainUntil: now + drainTime}
	}
	if stop.drainUntil != 0 {
		workers = append(workers, readers...)
	}
	if now >= stop.drainUntil {
		s.stopWorkers(workers)
	}
}

// stopWorkers sends the stop signal to each worker once, and later SIGKILL.
func (s *supervisor) stopWorkers(workers []process) {
	stop, signal := &s.workerStop, s.Policy.StopSignal
	if !HasProc() { // nothing shows which processes run under nohup, but only those survive this
		signal = syscall.SIGHUP
	}
	switch {
	case stop.killAt == 0:
		stop.killAt = uptime() + s.Policy.KillAfter
		s.report(reportClearing, describe(workers))
	case uptime() < stop.killAt:
	case !HasProc():
		s.handle(restMayStay)
		return
	default:
		s.killWorkers(workers)
		return
	}
	var refused []process
	for _, p := range s.asked.missing(withoutNestedJobs(workers)) {
		if err := p.wake(signal); errors.Is(err, syscall.EPERM) {
			refused = append(refused, p)
		}
		s.asked.record(p, never)
	}
	if len(refused) > 0 {
		s.report(reportRefused, describe(refused))
	}
}

func (s *supervisor) killWorkers(workers []process) {
	var killed []process
	for _, p := range workers {
		if err := p.signal(syscall.SIGKILL); err == nil && !p.isZombie {
			killed = append(killed, p)
		}
	}
	if len(killed) > 0 && !s.workerStop.hasKilled {
		s.workerStop.hasKilled = true
		s.report(reportKilled, describe(killed))
	}
}

// sortRest returns the processes that belong to no daemon. A reader has a pipe as its stdin, as tee does, and exits by
// itself after the workers. A process belongs to a daemon if it descends from one, or reads its output. In all,
// parents must come before their children.
func (s *supervisor) sortRest(all []process) (workers, readers []process) {
	daemons, daemonOutputs := make(map[int]bool), make(map[string]bool)
	for known := -1; known < len(daemons); {
		known = len(daemons)
		for _, p := range all {
			if daemons[p.pid] {
				continue
			}
			if daemons[p.parent] || s.isDaemon(p) || daemonOutputs[p.pipeAt(0)] {
				daemons[p.pid] = true
				for _, pipe := range p.outputPipes() {
					daemonOutputs[pipe] = true
				}
			}
		}
	}
	jobInput := process{pid: os.Getpid()}.pipeAt(0)
	isReader := make(map[int]bool)
	for _, p := range all {
		input := p.pipeAt(0)
		switch {
		case daemons[p.pid]:
		case isReader[p.parent], input != "" && input != jobInput:
			isReader[p.pid] = true
			readers = append(readers, p)
		default:
			workers = append(workers, p)
		}
	}
	return workers, readers
}

// isDaemon reports whether p runs under setsid or nohup. A nested supervisor has its own session, too.
func (s *supervisor) isDaemon(p process) bool {
	if p.pid < 0 || p.isSupervisor() {
		return false
	}
	session, err := unix.Getsid(p.pid)
	if err == nil && session != s.callerSession && session != s.tree.first {
		return true
	}
	if p.ignores(syscall.SIGHUP) && !s.inheritsNohup {
		return true
	}
	// Node.js and many servers handle HUP in spite of nohup. bash and zsh record the program that they have started.
	return HasProc() && namesNohup(p.environment()) && !namesNohup(s.Env)
}

func namesNohup(environment []string) bool {
	return slices.ContainsFunc(environment, func(variable string) bool {
		program, found := strings.CutPrefix(variable, "_=")
		return found && filepath.Base(program) == "nohup"
	})
}

// pipeAt identifies the pipe that p has open as fd. It returns "" for any other file, or if the system does not tell.
func (p process) pipeAt(fd int) string {
	target, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", p.pid, fd))
	if !HasProc() || !strings.HasPrefix(target, "pipe:") {
		return ""
	}
	return target
}

func (p process) outputPipes() []string {
	return slices.DeleteFunc([]string{p.pipeAt(1), p.pipeAt(2)}, func(pipe string) bool { return pipe == "" })
}
