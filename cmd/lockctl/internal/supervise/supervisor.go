package supervise

import (
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

// SupervisorCommand is the first argument with which this package starts its own program
// again. The program must then call [RunSupervisor] with the other arguments.
const SupervisorCommand = "supervisor"

// A supervisor is the second process, and the command's parent. It adopts every process
// whose parent ends, so all that the command starts stays below it, and it has no child
// exactly when nothing is left.
type supervisor struct {
	launch
	pid      int
	statuses chan childStatus
	signals  chan os.Signal
	reports  *gob.Encoder

	// stopping says that the processes were asked to end.
	stopping bool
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
	// forwards are the signals that wait for broadcastDelay.
	forwards []forward
}

type childStatus struct {
	pid    int
	status syscall.WaitStatus
}

// forward is a signal to this program. If both of its processes get a signal, then it was
// sent to all processes, as systemd does when it stops a service. The command has it then.
type forward struct {
	signal syscall.Signal
	// byParent says that the parent got it first.
	byParent, byBoth bool
	due              time.Duration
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
	runtime.LockOSThread() // the command ends with this thread: see commandAttributes
	socket := os.NewFile(uintptr(files[0]), "socket")
	s := &supervisor{
		statuses: make(chan childStatus), signals: make(chan os.Signal, 64), reports: gob.NewEncoder(socket),
		pause: minPause, asked: make(map[int]bool),
	}
	signal.Notify(s.signals, forwarded()...)
	decoder := gob.NewDecoder(socket)
	adoptOrphans()
	setName("lockd-supervise")
	if !s.awaitLaunch(decoder) {
		return nil
	}
	if err := s.start(); err != nil {
		var errno syscall.Errno
		_ = errors.As(err, &errno) // else it is 0
		return s.reports.Encode(report{Errno: errno})
	}
	s.report(report{PID: s.pid})
	orders := make(chan order)
	go func() {
		defer close(orders)
		for {
			var o order
			if decoder.Decode(&o) != nil {
				return
			}
			orders <- o
		}
	}()
	return s.run(orders)
}

// awaitLaunch reads launches until one has time left. On a busy machine this process may take longer
// to start than a lease lasts. It returns false if the parent has ended.
func (s *supervisor) awaitLaunch(decoder *gob.Decoder) bool {
	for decoder.Decode(&s.launch) == nil {
		if s.timeLeft() > 0 {
			return true
		}
		s.report(report{Late: true})
	}
	return false
}

func (s *supervisor) start() error {
	attributes := commandAttributes()
	if s.Foreground {
		if tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil {
			defer tty.Close()
			attributes.Foreground, attributes.Ctty = true, int(tty.Fd())
		}
	}
	files := []*os.File{os.Stdin, os.Stdout, os.Stderr}
	process, err := os.StartProcess(s.Path, s.Args, &os.ProcAttr{Env: s.Env, Files: files, Sys: attributes})
	if err != nil {
		return err
	}
	s.pid = process.Pid
	go func() {
		defer close(s.statuses)
		reap(func(pid int, status syscall.WaitStatus) { s.statuses <- childStatus{pid, status} })
	}()
	return process.Release()
}

// report fails only if the parent has ended, which closes the orders, too.
func (s *supervisor) report(r report) { _ = s.reports.Encode(r) }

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
				s.stop()
			}
			s.obey(o)
		case c, open := <-s.statuses:
			if !open {
				s.statuses = nil // act looks whether all have ended
			}
			s.childChanged(c)
		case received := <-s.signals:
			s.forwardLater(received.(syscall.Signal), false)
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
		s.forwardLater(o.Forward, true)
	case o.Stop:
		s.stop()
	}
}

func (s *supervisor) childChanged(c childStatus) {
	switch {
	case c.pid != s.pid:
	case c.status.Stopped():
		s.report(report{Stopped: c.status.StopSignal()})
	default:
		s.report(report{Ended: uptime(), Status: c.status, Overdue: s.overdue && c.status.Signal() == syscall.SIGKILL})
	}
}

// stop begins to end all processes.
func (s *supervisor) stop() {
	if s.stopping {
		return
	}
	s.stopping, s.killAt = true, uptime()+s.KillAfter
	if s.timeLeft() > 0 {
		s.ask(s.processes())
	}
}

// act does what is due, and returns how long to wait until the next look.
func (s *supervisor) act() time.Duration {
	pause := s.forwardDue()
	// Without adoption, processes of the group may be left when there is no child.
	if !s.finished && s.statuses == nil && syscall.Kill(-s.pid, 0) != nil {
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
		s.askOrphans()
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

// processes lists the command and all that it has started. Where the system lists no
// processes, the command's group stands for them.
func (s *supervisor) processes() []process {
	if all, listed := descendants(); listed {
		return all
	}
	return []process{{pid: -s.pid, parent: os.Getpid()}}
}

// ask asks processes to end, unless they were asked before: many programs take a second
// TERM for an order to drop everything.
func (s *supervisor) ask(all []process) {
	for _, p := range all {
		if !s.asked[p.pid] {
			_ = s.signal(p, s.StopSignal) // SIGKILL follows
		}
	}
}

// signal sends a process a signal that asks it to end. A stopped process must continue to
// handle it.
func (s *supervisor) signal(p process, by syscall.Signal) error {
	s.asked[p.pid] = true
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
// command's group comes first: its processes cannot start others to escape, and to list
// all processes takes time.
func (s *supervisor) kill() {
	_ = syscall.Kill(-s.pid, syscall.SIGKILL) // it may have ended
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

func (s *supervisor) forwardLater(by syscall.Signal, byParent bool) {
	for i := range s.forwards {
		if f := &s.forwards[i]; f.signal == by && f.byParent != byParent && !f.byBoth {
			f.byBoth = true
			return
		}
	}
	if by != syscall.SIGCONT { // the parent continues the command itself
		s.forwards = append(s.forwards, forward{signal: by, byParent: byParent, due: uptime() + broadcastDelay})
	}
}

// forwardDue forwards signals whose time has come, and returns the time until the next.
func (s *supervisor) forwardDue() time.Duration {
	for len(s.forwards) > 0 {
		f := s.forwards[0]
		if wait := f.due - uptime(); wait > 0 {
			return wait
		}
		s.forwards = s.forwards[1:]
		s.forward(f)
	}
	return wakeInterval
}

// forward passes a signal on, unless all have it. TERM is for all processes, and the others
// are for the command's process group, as if they came from a terminal.
func (s *supervisor) forward(f forward) {
	targets := []process{{pid: -s.pid}}
	if f.signal == syscall.SIGTERM {
		targets = s.processes()
	}
	var refused []process
	for _, p := range targets {
		switch {
		case f.byBoth:
			s.asked[p.pid] = true
		case !asksToEnd(f.signal):
			_ = syscall.Kill(p.pid, f.signal) // the group may have ended
		case errors.Is(s.signal(p, f.signal), syscall.EPERM):
			refused = append(refused, p)
		}
	}
	if len(refused) > 0 {
		s.report(report{Refused: describe(refused)})
	}
}

func asksToEnd(s syscall.Signal) bool {
	return s == syscall.SIGTERM || s == syscall.SIGINT || s == syscall.SIGHUP || s == syscall.SIGQUIT
}
