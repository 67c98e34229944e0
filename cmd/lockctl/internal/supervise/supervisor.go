package supervise

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// SupervisorCommand is the first argument with which this package starts its own program
// again. The program must then call [RunSupervisor] with the other arguments.
const SupervisorCommand = "supervisor"

// supervisorName is what ps shows.
const supervisorName = "lockd-supervise"

// A supervisor is the second process, and the command's parent. It adopts every process
// whose parent ends, so all that the command starts stays below it, and it has no child
// exactly when nothing is left. It leaves the process group when the command has started, so that
// neither Ctrl-Z nor a SIGKILL to the group reaches it.
type supervisor struct {
	launch
	pid      int
	statuses chan childStatus
	signals  chan os.Signal
	reports  io.Writer

	// hasOwnGroup says that the command has a process group, which stands for all its processes.
	hasOwnGroup bool
	// witness is nil where the system has none, and once the command has ended.
	witness  *witness
	hasEnded bool
	// stopping says that the processes were asked to end, and gently that only the command was.
	stopping, gently bool
	// killAt is when SIGKILL follows; 0 is at the deadline.
	killAt time.Duration
	// lateSince is when the deadline was first seen to be over, or 0.
	lateSince time.Duration
	// killedAt is when SIGKILL was first sent, or 0.
	killedAt time.Duration
	// killRounds counts how often it was sent.
	killRounds int
	// overdue says that it was first sent at the deadline, without an order to stop.
	overdue bool
	// survivors names processes that have not ended killTimeout later.
	survivors string
	// finished says that no process is left.
	finished bool
	// pause is the time until the next look at the process tree.
	pause time.Duration
	// asked has the processes that got a signal that asks them to end.
	asked map[int]bool
	// forwards are the signals that wait for broadcastDelay, and seen has when each process last got each signal.
	forwards []forward
	seen     map[arrival]time.Duration
}

type childStatus struct {
	pid    int
	status syscall.WaitStatus
}

// RunSupervisor is the supervisor process. The arguments are the numbers of its open
// files: the socket to its parent first, then the files that it keeps open until it ends.
// It returns when its parent has ended, and all that the command has started.
func RunSupervisor(args []string) error {
	var files []int
	for _, arg := range args {
		fd, err := strconv.Atoi(arg)
		if err != nil {
			return err
		}
		syscall.CloseOnExec(fd)
		files = append(files, fd)
	}
	if len(files) == 0 {
		return errors.New("only \"lockctl run\" can start it")
	}
	socket := os.NewFile(uintptr(files[0]), "socket")
	s := &supervisor{
		statuses: make(chan childStatus), signals: make(chan os.Signal, 64), reports: socket,
		pause: minPause, asked: make(map[int]bool), seen: make(map[arrival]time.Duration),
	}
	Survive(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU, syscall.SIGPIPE)
	signal.Notify(s.signals, forwarded()...)
	parent := bufio.NewReader(socket)
	adoptOrphans()
	setName(supervisorName)
	if !s.awaitLaunch(parent) {
		return nil
	}
	if err := s.start(); err != nil {
		errno, _ := errors.AsType[syscall.Errno](err) // else it is 0
		return write(s.reports, report{Errno: errno})
	}
	s.report(report{PID: s.pid})
	orders := make(chan order)
	go func() {
		defer close(orders)
		for o := (order{}); read(parent, &o) == nil; {
			orders <- o
		}
	}()
	return s.run(orders)
}

// awaitLaunch reads launches until one has time left. On a busy machine this process may take longer
// to start than a lease lasts. It returns false if the parent has ended.
func (s *supervisor) awaitLaunch(parent *bufio.Reader) bool {
	for read(parent, &s.launch) == nil {
		if s.timeLeft() > 0 {
			return true
		}
		s.report(report{Late: true})
	}
	return false
}

func (s *supervisor) start() error {
	runtime.LockOSThread() // the command ends with this thread: see commandAttributes
	attributes := commandAttributes()
	if tty, err := os.Open("/dev/tty"); err == nil {
		_ = tty.Close() // nothing was written
	} else {
		s.hasOwnGroup = parentOf(os.Getpid()) == 0 // nothing else would find all its processes
	}
	attributes.Setpgid = s.hasOwnGroup
	publishEnvironment(s.Env)
	s.takeSignals() // the command has missed these, so they are left to the parent
	pid, err := syscall.ForkExec(s.Path, s.Args, &syscall.ProcAttr{Env: s.Env, Files: []uintptr{0, 1, 2}, Sys: attributes})
	if err != nil {
		return err
	}
	if s.pid = pid; !s.hasOwnGroup {
		s.witness = startWitness()
	}
	if s.hasOwnGroup || s.witness != nil { // otherwise this process is the witness
		// In another group of the same session, it would keep the kernel from ignoring Ctrl-Z where no shell is.
		_, _ = syscall.Setsid() // it leads no group
	}
	// These have come to the group before the witness was there, and perhaps before the command. A second copy harms
	// only a command that handles the signal, and if it does so already, it was there first.
	for _, early := range s.takeSignals() {
		if handles(s.pid, early) {
			s.note(arrival{early, atWitness})
		}
	}
	go func() {
		defer close(s.statuses)
		reap(func(pid int, status syscall.WaitStatus) { s.statuses <- childStatus{pid, status} })
	}()
	return nil
}

// report fails only if the parent has ended, which closes the orders, too.
func (s *supervisor) report(r report) { _ = write(s.reports, r) }

// run obeys orders until the parent has ended, and all that the command has started.
func (s *supervisor) run(orders <-chan order) error {
	for orders != nil || !s.finished {
		if orders == nil && s.survivors != "" {
			return fmt.Errorf("\"lockctl run\" has ended, but not all that it started. These go on without the lock: %s", s.survivors)
		}
		timer := time.NewTimer(s.act())
		select {
		case o, open := <-orders:
			if !open {
				orders = nil
				s.stop(false)
			}
			s.obey(o)
		case c, open := <-s.statuses:
			if !open {
				s.statuses = nil // act looks whether all have ended
			}
			s.childChanged(c)
		case received := <-s.signals:
			s.note(arrival{received.(syscall.Signal), atSupervisor})
		case witnessed := <-s.witness.signals():
			s.note(arrival{witnessed, atWitness})
		case <-timer.C:
		}
		timer.Stop()
	}
	return nil
}

func (s *supervisor) obey(o order) {
	switch {
	case o.Deadline != 0:
		s.Deadline, s.lateSince = o.Deadline, 0
	case o.Forward != 0:
		s.note(arrival{o.Forward, atParent})
	case o.Stop:
		s.stop(o.Gently && s.Mixed)
	}
}

func (s *supervisor) childChanged(c childStatus) {
	switch {
	case c.pid != s.pid:
	case c.status.Stopped():
		if c.status.StopSignal() != syscall.SIGSTOP && s.Deadline != 0 {
			notice := fmt.Sprintf("\nlockctl: a stopped job does not renew its lock: continue within %v, or %s is ended\n",
				max(0, s.timeLeft()).Truncate(time.Second), s.Args[0])
			go os.Stderr.WriteString(notice) // the reader may have stopped, too
		}
	default:
		s.witness.end()
		s.witness, s.hasEnded = nil, true
		s.report(report{Ended: uptime(), Status: c.status, Overdue: s.overdue && c.status.Signal() == syscall.SIGKILL})
	}
}

// stop begins to end all processes.
func (s *supervisor) stop(gently bool) {
	if s.finished {
		return
	}
	if !s.stopping {
		s.stopping, s.killAt = true, uptime()+s.KillAfter
	} else if gently || !s.gently {
		return
	}
	switch s.gently = gently; {
	case s.timeLeft() <= 0:
	case gently && !s.hasEnded:
		s.ask([]process{{pid: s.pid}})
	default:
		s.gently = false
		s.ask(s.processes())
	}
}

// act does what is due, and returns how long to wait until the next look.
func (s *supervisor) act() time.Duration {
	pause := s.forwardDue()
	if s.gently && s.hasEnded {
		s.stop(false)
	}
	// Without adoption, processes may be left when there is no child.
	if !s.finished && s.statuses == nil && (adopts || !slices.ContainsFunc(s.processes(), process.exists)) {
		s.finished = true
		s.report(report{Finished: true, Ended: uptime(), Killed: s.killedAt != 0})
	}
	left := s.timeLeft()
	switch {
	case s.finished:
		return pause
	case left <= 0 && !s.stopping && s.lateSince == 0:
		s.lateSince = uptime()
		return orderDelay
	case left <= 0 && !s.stopping && uptime()-s.lateSince < orderDelay:
		return minPause
	case left <= 0:
		s.kill()
	case s.stopping:
		if !s.gently {
			s.askOrphans()
		}
		pause = min(pause, left)
	default:
		return min(pause, left)
	}
	s.pause = min(2*s.pause, maxPause)
	if s.survivors != "" {
		s.pause = wakeInterval
	}
	return min(pause, s.pause)
}

// timeLeft returns the time until SIGKILL.
func (s *supervisor) timeLeft() time.Duration {
	at := s.killAt
	if s.Deadline != 0 && (at == 0 || s.Deadline < at) {
		at = s.Deadline
	}
	if at == 0 {
		return wakeInterval
	}
	return at - uptime()
}

// processes lists the command and all that it has started, as far as the system tells.
func (s *supervisor) processes() []process {
	if s.hasOwnGroup {
		return []process{{pid: -s.pid, parent: os.Getpid()}}
	}
	all, listed := descendants()
	if !listed && !s.hasEnded {
		return []process{{pid: s.pid, parent: os.Getpid()}}
	}
	for pid, isAsked := range s.asked {
		orphan := process{pid: pid}
		if !adopts && isAsked && orphan.exists() && !slices.ContainsFunc(all, func(p process) bool { return p.pid == pid }) {
			all = append(all, orphan)
		}
	}
	return slices.DeleteFunc(all, func(p process) bool { return s.witness != nil && p.pid == s.witness.pid })
}

// ask asks processes to end, unless they were asked before: many programs take a second
// TERM for an order to drop everything.
func (s *supervisor) ask(all []process) {
	for _, p := range all {
		if !s.asked[p.pid] {
			s.asked[p.pid] = true
			_ = wake(p, s.StopSignal) // SIGKILL follows
		}
	}
}

// wake sends a process a signal that asks it to end. A stopped process must continue to
// handle it.
func wake(p process, by syscall.Signal) error {
	err := syscall.Kill(p.pid, by)
	_ = syscall.Kill(p.pid, syscall.SIGCONT) // it may have ended
	return err
}

// askOrphans asks processes that were started since the others were asked. What has a
// parent is part of its clean-up, and the parent waits for it.
func (s *supervisor) askOrphans() {
	for _, p := range s.processes() {
		if p.parent == os.Getpid() {
			s.ask([]process{p})
		}
	}
}

// kill kills all processes. Those that they start meanwhile follow at the next call. The
// command comes first, because to list all processes takes time.
func (s *supervisor) kill() {
	if !s.hasEnded {
		_ = syscall.Kill(s.pid, syscall.SIGKILL) // it may have just ended
	}
	all := s.processes()
	var refused []process // they belong to another user
	for _, p := range all {
		if errors.Is(syscall.Kill(p.pid, syscall.SIGKILL), syscall.EPERM) {
			refused = append(refused, p)
		}
	}
	s.killRounds++
	switch now := uptime(); {
	case s.killedAt == 0:
		s.killedAt, s.pause, s.overdue = now, minPause, !s.stopping
	case s.survivors != "", len(all) == 0:
	case len(refused) > 0:
		s.survivors = describe(refused)
		s.report(report{Survivors: s.survivors})
	case now-s.killedAt > killTimeout && s.killRounds >= minKillRounds:
		s.survivors = describe(all)
		s.report(report{Survivors: s.survivors})
	}
}
