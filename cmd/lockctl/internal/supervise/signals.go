package supervise

import (
	"errors"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// MaxSignal is the highest real-time signal of Linux. Other systems have fewer.
const MaxSignal = syscall.Signal(64)

// ping asks the witness for a sign of life. The C library reserves this signal, so that no user sends it.
const ping = syscall.Signal(32)

// The command must get each signal once. Who else has got it tells how it was sent:
//
//	the parent or the supervisor alone   to that process: the command has not got it
//	the parent and the witness           to the process group, as by a terminal, timeout(1) or "kill %1"
//	the parent and the supervisor        to all processes, as by systemd
type recipient int

const (
	atParent recipient = iota
	atSupervisor
	atWitness
)

type arrival struct {
	signal syscall.Signal
	by     recipient
}

// forward is a signal that waits until the others have had time to get it, too.
type forward struct {
	arrival
	at time.Duration
}

// forwarded lists the signals that the command gets: all that can be caught, except those about this
// process itself, those that stop it, and those that it was started to ignore (nohup), which the command
// ignores, too.
func forwarded() (all []os.Signal) {
	own := []syscall.Signal{
		syscall.SIGCHLD, syscall.SIGURG, syscall.SIGPROF, syscall.SIGPIPE, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU,
	}
	for s := syscall.Signal(1); s <= MaxSignal; s++ {
		if s == syscall.SIGCONT || !slices.Contains(own, s) && !signal.Ignored(s) {
			all = append(all, s)
		}
	}
	return all
}

// Survive makes the signals harmless for this process. Unlike with signal.Ignore, its children do not inherit that.
func Survive(signals ...os.Signal) {
	signal.Notify(make(chan os.Signal, 1), slices.DeleteFunc(signals, signal.Ignored)...)
}

func (s *supervisor) note(a arrival) {
	if a == (arrival{syscall.SIGCONT, atSupervisor}) { // the parent sends that to the supervisor itself
		return
	}
	if s.seen[a] = uptime(); a.by != atWitness {
		s.forwards = append(s.forwards, forward{a, uptime()})
		if s.witness != nil {
			_ = syscall.Kill(s.witness.pid, ping) // it reports lower numbers first
		}
	}
}

// takeSignals returns the signals that this process has got and not yet noted.
func (s *supervisor) takeSignals() (taken []syscall.Signal) {
	idle := make(chan os.Signal, 1)
	signal.Notify(idle, syscall.SIGCONT)
	signal.Stop(idle) // this waits until all signals that have arrived are in their channels
	for len(s.signals) > 0 {
		taken = append(taken, (<-s.signals).(syscall.Signal))
	}
	return taken
}

// forwardDue forwards signals whose time has come, and returns the time until the next.
func (s *supervisor) forwardDue() time.Duration {
	for len(s.forwards) > 0 {
		f, delay := s.forwards[0], broadcastDelay
		if s.witness != nil && s.seen[arrival{ping, atWitness}] < f.at {
			delay = groupDelay // the witness has had no processor time yet
		}
		if wait := f.at + delay - uptime(); wait > 0 {
			return wait
		}
		s.forwards = s.forwards[1:]
		s.forward(f)
	}
	return wakeInterval
}

// forward passes a signal on to those that lack it.
func (s *supervisor) forward(f forward) {
	hasGot := func(by recipient, within time.Duration) bool {
		at, seen := s.seen[arrival{f.signal, by}]
		return seen && at >= f.at-within
	}
	// A stop discards a SIGCONT that the witness has not taken yet. The job must then stay stopped.
	if f.signal == syscall.SIGCONT && (s.timeLeft() <= 0 || strings.HasPrefix(statusOf(os.Getppid(), "State"), "T")) {
		return
	}
	toAll := hasGot(atParent, broadcastDelay) && hasGot(atSupervisor, broadcastDelay)
	toGroup := f.by == atParent && hasGot(atWitness, groupDelay)
	var refused []process
	for _, p := range s.targets(f.signal) {
		s.asked[p.pid] = s.asked[p.pid] || f.signal == syscall.SIGTERM
		switch {
		case toAll, toGroup && isSameGroup(p.pid, os.Getppid()):
		case !asksToEnd(f.signal):
			_ = syscall.Kill(p.pid, f.signal) // it may have ended
		case errors.Is(wake(p, f.signal), syscall.EPERM):
			refused = append(refused, p)
		}
	}
	if len(refused) > 0 {
		s.report(report{Refused: describe(refused)})
	}
}

// targets returns for whom a signal is. TERM is for all processes, and the others are for those in the command's
// process group, as if they came from a terminal.
func (s *supervisor) targets(by syscall.Signal) []process {
	if s.Mixed && !s.hasEnded {
		return []process{{pid: s.pid}}
	}
	return slices.DeleteFunc(s.processes(), func(p process) bool {
		return by != syscall.SIGTERM && p.pid > 0 && !isSameGroup(p.pid, s.pid)
	})
}

// handles reports whether a process has a handler for the signal.
func handles(pid int, s syscall.Signal) bool {
	caught, _ := strconv.ParseUint(statusOf(pid, "SigCgt"), 16, 64)
	return caught>>(s-1)&1 == 1
}

// statusOf returns a field of /proc/PID/status, or "" if the process has ended or the system has no such file.
func statusOf(pid int, field string) string {
	status, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	_, rest, _ := strings.Cut(string(status), "\n"+field+":\t")
	return strings.SplitN(rest, "\n", 2)[0]
}

func isSameGroup(a, b int) bool {
	first, firstErr := syscall.Getpgid(a)
	second, secondErr := syscall.Getpgid(b)
	return firstErr == nil && secondErr == nil && first == second
}

func asksToEnd(s syscall.Signal) bool {
	return s == syscall.SIGTERM || s == syscall.SIGINT || s == syscall.SIGHUP || s == syscall.SIGQUIT
}

// A witness is a process that stays in the process group and reports the signals that it gets. Its methods accept nil.
type witness struct {
	pid      int
	reported chan syscall.Signal
}

func (w *witness) signals() <-chan syscall.Signal {
	if w == nil {
		return nil
	}
	return w.reported
}
