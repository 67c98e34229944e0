package supervise

import (
	"fmt"
	"math"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// never is a time, in terms of uptime, that does not come.
const never = time.Duration(math.MaxInt64)

// A supervisor is the second process, and the command's parent. It adopts every process
// whose parent exits, so the whole job stays below it. It leaves the process group when the
// command has started, so that neither Ctrl-Z nor a SIGKILL to the group reaches it.
type supervisor struct {
	launch
	parent link
	// orders is nil once the parent has gone, and statuses once this process has no child.
	orders   chan order
	statuses chan childStatus
	// terminal is the caller's controlling terminal, or nil. callerGroup is its process group.
	terminal    *os.File
	callerGroup int
	// callerSession is the session in which the command starts.
	callerSession int
	// inheritsNohup says that the command starts with HUP ignored, so that this does not mark a daemon.
	inheritsNohup bool

	tree    *tree
	relay   *relay
	asked   stopRequests
	history signalHistory
	killer  killer
	orphans orphanExits
	// workerWait is for the state waiting, and workerStop for the state clearing.
	workerWait workerWait
	workerStop workerStop

	// state changes only in handle.
	state   state
	outcome Outcome
	// isEmpty says that no process is left.
	isEmpty bool
	// isAborted says that the job has lost its right to run, so nothing delays the stop signal.
	isAborted bool
	// isDismissed says that the parent has sent orderStay.
	isDismissed bool
	// killAt is when a stop turns to SIGKILL, or 0 before a stop.
	killAt time.Duration
	// lateSince is when the deadline was first seen to be over, or 0.
	lateSince time.Duration
	// lastStatusAt is when a child last exited or was paused.
	lastStatusAt time.Duration
}

func newSupervisor(parent link) *supervisor {
	session, _ := unix.Getsid(0) // this process exists
	return &supervisor{
		callerSession: session, inheritsNohup: signal.Ignored(syscall.SIGHUP),
		parent: parent, orders: make(chan order), statuses: make(chan childStatus, maxQueuedStatuses),
		callerGroup: syscall.Getpgrp(), relay: newRelay(), asked: make(stopRequests), state: running,
		history: signalHistory{interrupted: make(stopRequests)}, orphans: orphanExits{pids: make(map[int]bool)},
	}
}

// run returns when the parent has gone and no process is left, or after orderStay.
func (s *supervisor) run() {
	for !s.isDismissed {
		s.act()
		if s.state == finished && s.orders == nil {
			return
		}
		select {
		case o, open := <-s.orders:
			if !open {
				s.orders = nil
				o = order{Kind: orderAbort, Within: s.Policy.KillAfter}
			}
			s.obey(o)
		case c, open := <-s.statuses:
			s.takeStatuses(c, open)
		case received := <-s.relay.own:
			s.relay.note(received.(syscall.Signal), atSupervisor)
		case witnessed := <-s.relay.witness.signals():
			s.relay.note(witnessed, atWitness)
		case <-time.After(s.pause()):
		}
	}
}

// handle follows the table of transitions, and does what is due on entering the next state.
func (s *supervisor) handle(e event) {
	next, changes := transitions[e][s.state]
	if !changes {
		return
	}
	s.state = next
	switch next {
	case deciding:
		s.relay.awaitStragglers()
	case waiting:
		s.workerWait.since = uptime()
		if s.Policy.WaitAll {
			s.report(reportWaiting, describe(s.tree.list()))
		}
	case clearing:
		s.workerStop.settleUntil = uptime() + settleTime
	case detached:
		s.dismissWitness()
		s.outcome.EndedAt = s.lastStatusAt
		daemons := s.tree.list()
		s.parent.send(report{
			Kind: reportDetached, Processes: describe(daemons), Outcome: s.outcome,
			MustStay: s.mustStayForDaemons(daemons),
		})
	case stopping:
		if e == jobCancelled && !s.isEmpty {
			s.reportRest(reportStopping)
		}
		s.killWithin(groupDelay + s.Policy.KillAfter) // even if a stream of signals holds askToStop up
	case killing:
		s.beginKilling()
	case finished:
		s.outcome.EndedAt = s.lastStatusAt
		if !adopts { // the last process may not have been a child
			s.outcome.EndedAt = uptime()
		}
		s.dismissWitness()
		_ = os.Stdout.Close() // the job's output has ended, although this process stays for the will
		s.report(reportFinished, "")
	}
}

// dismissWitness waits until the witness has exited. That is slow on a busy machine, so it must not precede a SIGKILL.
func (s *supervisor) dismissWitness() {
	s.relay.witness.end()
	s.relay.witness, s.tree.witness = nil, nil
}

func (s *supervisor) report(kind reportKind, processes string) {
	s.parent.send(report{Kind: kind, Processes: processes, Outcome: s.outcome})
}

// reportRest names the remaining processes, unless they have just exited.
func (s *supervisor) reportRest(kind reportKind) {
	if rest := s.tree.list(); len(rest) > 0 {
		s.report(kind, describe(rest))
	}
}

func (s *supervisor) obey(o order) {
	switch o.Kind {
	case orderHeartbeat:
		s.Deadline = o.Deadline
		if timeUntil(s.Deadline) > 0 {
			s.lateSince = 0
		}
		s.relay.parentHasRun()
	case orderForward:
		s.relay.note(o.Signal, atParent)
	case orderProbed:
		s.relay.parentHasAnswered()
	case orderStop:
		s.relay.awaitStragglers() // a signal to the group may be the reason for the order
		s.handle(stopOrdered)
	case orderStay:
		s.isDismissed = true
	case orderAbort:
		s.isAborted = true
		s.deliverAll(s.relay.takeAll())
		s.asked.forgetDoubtful()
		s.handle(stopOrdered)
		s.killWithin(o.Within)
	}
}

// takeStatuses handles what was received from s.statuses, and everything that is queued there. During a stop, act
// lists all processes of the machine, which is too slow to do for each child. But act must follow any exit at once:
// the child may have left a new process.
func (s *supervisor) takeStatuses(c childStatus, open bool) {
	for open {
		s.lastStatusAt = c.at
		if c.pid == s.tree.command {
			s.commandChanged(c)
		}
		select {
		case c, open = <-s.statuses:
		default:
			return
		}
	}
	s.statuses = nil
}

func (s *supervisor) commandChanged(c childStatus) {
	switch {
	case c.hasExited():
		s.tree.command = 0
		s.outcome.Status = c.status
		s.outcome.EndedAt = c.at
		s.report(reportExited, "")
		s.handle(commandExited)
	case c.stopSignal() != syscall.SIGSTOP && s.Deadline != 0:
		say("\nlockctl: a stopped job does not renew its lock: continue within %v, or %s is killed\n",
			max(0, timeUntil(s.Deadline)).Truncate(time.Second), s.Args[0])
	}
}

// say writes to stderr when the parent cannot. It does not wait, because the reader may have stopped, too.
func say(format string, args ...any) { go fmt.Fprintf(os.Stderr, format, args...) }

// act raises the events that no message announces, and does the repeated work of the present state.
func (s *supervisor) act() {
	s.checkRest()
	s.checkTime()
	s.tree.track()
	s.deliverAll(s.relay.takeDue(s.probeParent))
	awaitsWitness := s.state == deciding && s.isEmpty
	if s.tree.command == 0 && s.relay.isIdle() && !awaitsWitness {
		s.handle(s.verdict())
	}
	switch s.state {
	case waiting:
		if s.sparesDaemons() {
			s.awaitWorkers()
		}
	case clearing:
		drainClosedPipes()
		s.clearWorkers()
	case stopping:
		drainClosedPipes()
		s.askToStop()
	case killing:
		s.killAgain()
	}
}

// sparesDaemons reports whether the state waiting may end while processes are left.
func (s *supervisor) sparesDaemons() bool { return !s.Policy.WaitAll && !s.isEmpty }

// probeParent asks whether the parent got a TERM, unless the kernel has yet to deliver one.
func (s *supervisor) probeParent() {
	if parent := (process{pid: os.Getppid()}); !parent.hasPending(syscall.SIGTERM) {
		s.report(reportProbe, "")
	}
}

// checkRest finishes a job that has no process left.
func (s *supervisor) checkRest() {
	wasEmpty := s.isEmpty
	// Without adoption, processes may be left when there is no child.
	s.isEmpty = s.statuses == nil && (adopts || s.tree.isEmpty())
	switch {
	case !s.isEmpty:
	case s.state == deciding:
		s.finishAfterWitness()
	case s.state == waiting && !wasEmpty: // a signal to the group may have killed the rest
		s.relay.awaitStragglers()
	case s.state != waiting, s.relay.isIdle():
		s.handle(nothingLeft)
	}
}

// finishAfterWitness finishes a job whose command has left nothing. A signal to the group may have made it exit, and
// the witness reports that signal before the ping. Waiting for complete sightings would delay every release.
func (s *supervisor) finishAfterWitness() {
	if s.relay.awaitsPong() {
		return
	}
	for _, seen := range s.relay.takeAll() {
		s.noteMeaning(seen)
	}
	s.handle(nothingLeft)
}

func (s *supervisor) checkTime() {
	switch {
	case timeUntil(s.killAt) <= 0:
		s.handle(timeIsUp)
	case timeUntil(s.Deadline) > 0:
	case s.isAborted:
		s.handle(timeIsUp)
	case s.lateSince == 0: // a heartbeat may be on its way
		s.lateSince = uptime()
	case uptime()-s.lateSince >= orderDelay:
		s.handle(timeIsUp)
	}
}

// pause returns the time until act may have something to do.
func (s *supervisor) pause() time.Duration {
	pause := min(wakeInterval, s.relay.pause())
	switch s.state {
	case finished:
		return pause
	case killing:
		return min(pause, s.killer.pause())
	case waiting:
		if s.sparesDaemons() {
			pause = min(pause, s.workerWait.lookAt-uptime())
		}
	case clearing, stopping:
		pause = min(pause, maxPause)
	}
	return max(minPause, min(pause, timeUntil(s.Deadline), timeUntil(s.killAt)))
}

// timeUntil returns the time until an uptime, where 0 stands for never.
func timeUntil(at time.Duration) time.Duration {
	if at == 0 {
		return never
	}
	return at - uptime()
}

// targets lists the processes that may get other signals than SIGKILL.
func (s *supervisor) targets() []process {
	all := withoutNestedJobs(s.tree.list())
	if len(all) == 1 && all[0].pid < 0 && s.isLeftToCommand(all[0]) { // only its group is known
		all[0].pid = s.tree.command
	}
	return all
}

// killWithin never puts SIGKILL off.
func (s *supervisor) killWithin(d time.Duration) {
	if d < timeUntil(s.killAt) {
		s.killAt = uptime() + d
	}
}

// askToStop sends the stop signal to the processes that have not been asked yet.
func (s *supervisor) askToStop() {
	if !s.isAborted && !s.relay.isIdle() { // it is not known yet who has got a signal
		return
	}
	if timeUntil(s.Deadline) <= 0 { // a paused process must not continue now
		return
	}
	s.killWithin(s.Policy.KillAfter)
	all := s.targets()
	for _, p := range s.asked.missing(all) {
		if s.isLeftToCommand(p) {
			s.asked.skipped(p)
			continue
		}
		_ = p.wake(s.Policy.StopSignal) // SIGKILL follows
		s.asked.record(p, never)
	}
	for _, p := range all {
		if p.isPaused { // it cannot handle a signal that it has got before
			_ = p.signal(syscall.SIGCONT)
		}
	}
}

// isLeftToCommand reports whether Policy.Mixed keeps signals from p.
func (s *supervisor) isLeftToCommand(p process) bool {
	return s.Policy.Mixed && !s.isAborted && s.tree.command != 0 && p.pid != s.tree.command
}

func (s *supervisor) beginKilling() {
	killed := s.killer.round(s.tree)
	if len(killed) == 0 {
		return
	}
	s.outcome.Killed = true
	s.outcome.Overdue = timeUntil(s.killAt) > 0
	s.report(reportKilled, describe(killed))
}

func (s *supervisor) killAgain() {
	known := s.killer.survivors
	s.killer.round(s.tree)
	switch {
	case s.killer.survivors == known:
	case s.orders == nil:
		say("lockctl: lockctl has exited, but these keep running without the lock: %s\n", s.killer.survivors)
	default:
		s.report(reportSurvivors, s.killer.survivors)
	}
}
