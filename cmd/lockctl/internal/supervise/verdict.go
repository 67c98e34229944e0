package supervise

import (
	"slices"
	"syscall"
)

// signalHistory is what the signals so far mean for the processes that the command will leave.
type signalHistory struct {
	// gotTermination says that the job got TERM or a hang-up.
	gotTermination bool
	// gotSurvivable says that it got INT, QUIT or another HUP. A program may handle these and continue its work.
	gotSurvivable bool
	// interrupted has the processes that were running at an INT or QUIT.
	interrupted stopRequests
}

// noteMeaning records a signal in the history and in the outcome.
func (s *supervisor) noteMeaning(seen sighting) {
	isHangUp := seen.reachedGroup() || hasHungUp(s.terminal)
	switch {
	case !asksToEnd(seen.signal):
		return
	case seen.signal == syscall.SIGHUP && !isHangUp:
		s.history.gotSurvivable = s.history.gotSurvivable || s.state != waiting
		return
	case seen.signal == syscall.SIGINT, seen.signal == syscall.SIGQUIT:
		s.history.gotSurvivable = true
		s.noteInterrupted()
	default:
		s.history.gotTermination = true
	}
	s.outcome.Cancelled = true
	if s.state == waiting && s.outcome.ExitCode() == 0 { // the job has not succeeded, although its command has
		s.outcome.Status = syscall.WaitStatus(seen.signal)
	}
}

// noteInterrupted records the present processes. Those in the command's group are its workers. The others may be
// daemons, and count only if the command exits soon.
func (s *supervisor) noteInterrupted() {
	all := s.tree.list()
	commandGroup := s.commandGroup(all)
	for _, p := range all {
		if p.group == commandGroup {
			s.history.interrupted.record(p, never)
		} else {
			s.history.interrupted.record(p, s.interruptCountsUntil())
		}
	}
}

// verdict says what the processes are that the command has left.
func (s *supervisor) verdict() event {
	code := s.outcome.ExitCode()
	failedAfterSignal := s.history.gotSurvivable && code != 0
	switch {
	case s.history.gotTermination, s.outcome.Status.Signaled(), failedAfterSignal, s.leftInterruptedWork():
		return jobCancelled
	case code != 0 && !s.Policy.WaitAll:
		return commandFailed
	}
	return restIsWork
}

// leftInterruptedWork reports whether a process that was running at an INT or QUIT has outlived the command.
func (s *supervisor) leftInterruptedWork() bool {
	wasInterrupted := func(p process) bool { return uptime() < s.history.interrupted[p.pid] }
	return len(s.history.interrupted) > 0 && slices.ContainsFunc(s.tree.list(), wasInterrupted)
}
