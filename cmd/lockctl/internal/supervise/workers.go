package supervise

import (
	"errors"
	"slices"
	"syscall"
	"time"
)

// This file waits for the workers of a command that has succeeded, and stops those of one that has failed.

// workerWait is the progress of the state waiting. Its times are uptimes.
type workerWait struct {
	// since is when the wait began, lookedAt when the processes were last listed, and lookAt when that is due again.
	since, lookedAt, lookAt time.Duration
	// isReported says that the parent has been told of the wait.
	isReported bool
	// wasClear says that the last list had only daemons. One list may miss a process that forks and exits.
	wasClear bool
}

// awaitWorkers does one round of the state waiting. The last worker to exit is always a child, but a worker may also
// become a daemon, which nothing announces.
func (s *supervisor) awaitWorkers() {
	wait, now := &s.workerWait, uptime()
	hasChildChanged := s.lastStatusAt >= wait.lookedAt
	if now < wait.lookAt && !hasChildChanged {
		return
	}
	all := s.tree.list()
	workers, readers := s.sortRest(all)
	workers = append(workers, readers...)
	isRestUnknown := len(all) == 0 && s.tree.group == 0
	isClear := len(workers) == 0 && !isRestUnknown
	if isClear && wait.wasClear && s.relay.isIdle() { // a signal to the group may have killed the workers
		s.handle(restMayStay)
	}
	wait.wasClear, wait.lookedAt, wait.lookAt = isClear, now, now
	if isClear {
		return
	}
	waited := now - wait.since
	wait.lookAt += min(waited, wakeInterval)
	if waited >= noticeDelay && !wait.isReported {
		wait.isReported = true
		s.report(reportWaiting, describe(workers))
	}
}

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
