package supervise

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"syscall"
	"time"
)

func (s *supervisor) deliverAll(signals []sighting) {
	for _, seen := range signals {
		if !s.drops(seen) {
			s.deliver(seen)
		}
	}
}

// drops reports whether a signal must not be passed on.
func (s *supervisor) drops(seen sighting) bool {
	switch {
	case s.state == detached, s.state == finished:
		return true
	case seen.signal == syscall.SIGCONT:
		// A stop discards a SIGCONT that the witness has not taken yet. The job must then stay stopped.
		parent, _ := lookUp(os.Getppid())
		return parent.isPaused || timeUntil(s.Deadline) <= 0
	}
	return false
}

// deliver passes a signal on to the processes that lack it, and records who has got it.
func (s *supervisor) deliver(seen sighting) {
	s.noteMeaning(seen)
	// An outer run, or a person, may ask for the stop that is under way.
	isStopping := s.state == stopping || s.state == clearing
	isRepeat := isStopping && (seen.signal == syscall.SIGTERM || seen.signal == s.Policy.StopSignal)
	all := s.targets()
	commandGroup := s.commandGroup(all)
	var refused []process
	for _, p := range all {
		hasGot := seen.reachedAll()
		if p.group == s.callerGroup {
			hasGot = seen.reachedGroup()
		}
		// TERM is for all processes. The others are for the command's group, as if they came from a terminal.
		isFor := (seen.signal == syscall.SIGTERM || p.group == commandGroup) && !s.isLeftToCommand(p)
		counts := s.countsUntil(p, seen.signal) // before the handler can change it
		if !hasGot && isFor && !isRepeat {
			err := p.forward(seen.signal)
			hasGot = err == nil
			if errors.Is(err, syscall.EPERM) {
				refused = append(refused, p)
			}
		}
		switch {
		case !asksToEnd(seen.signal):
		case hasGot:
			s.asked.record(p, counts)
		case s.state != stopping:
			s.asked.skipped(p)
		}
	}
	if len(refused) > 0 && asksToEnd(seen.signal) {
		s.report(reportRefused, describe(refused))
	}
}

// commandGroup returns the command's process group, which it may have changed.
func (s *supervisor) commandGroup(all []process) int {
	if i := slices.IndexFunc(all, func(p process) bool { return p.pid == s.tree.command }); i >= 0 {
		return all[i].group
	}
	return cmp.Or(s.tree.group, s.callerGroup)
}

// countsUntil returns until when a signal that p gets now takes the place of the stop signal.
func (s *supervisor) countsUntil(p process, signal syscall.Signal) time.Duration {
	switch {
	case signal == syscall.SIGTERM:
		return never
	case !asksToEnd(signal), p.mayIgnore(signal): // a shell's background jobs ignore INT and QUIT
		return 0
	case signal == syscall.SIGHUP: // a server only reloads, so it needs the stop signal before SIGKILL
		return uptime() + s.Policy.KillAfter/2
	}
	return s.interruptCountsUntil()
}

// interruptCountsUntil limits an INT or QUIT to a stop that begins soon, because an interactive program continues.
func (s *supervisor) interruptCountsUntil() time.Duration { return uptime() + 2*s.Policy.KillAfter }

// withoutNestedJobs leaves out other supervisors and all below them. The parent of such a supervisor
// stays in the list, and passes each signal on.
func withoutNestedJobs(all []process) (own []process) {
	nested := make(map[int]bool)
	for _, p := range all {
		if p.isSupervisor() || nested[p.parent] {
			nested[p.pid] = true
		} else {
			own = append(own, p)
		}
	}
	return own
}

// stopRequests remembers which processes were asked to stop, because many programs take a second
// signal for an order to drop everything. It maps a pid to the uptime until which the request counts.
// That is 0 for a process that was left out. A process without an entry was started later.
type stopRequests map[int]time.Duration

func (r stopRequests) record(p process, until time.Duration) { r[p.pid] = max(r[p.pid], until) }

func (r stopRequests) skipped(p process) { r.record(p, 0) }

// forgetDoubtful forgets the signals that a process may not have taken for a request to stop.
func (r stopRequests) forgetDoubtful() {
	for pid, until := range r {
		if until != never {
			r[pid] = 0
		}
	}
}

// missing returns the processes that have yet to be asked. What a process has started since it was
// asked is part of its clean-up, and is not among them while that process lives.
func (r stopRequests) missing(all []process) (unasked []process) {
	now := uptime()
	cleansUp := make(map[int]bool)
	for _, p := range all {
		if until, isKnown := r[p.pid]; isKnown {
			cleansUp[p.pid] = now < until
		} else {
			cleansUp[p.pid] = cleansUp[p.parent]
		}
		if !cleansUp[p.pid] {
			unasked = append(unasked, p)
		}
	}
	return unasked
}
