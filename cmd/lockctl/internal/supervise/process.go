package supervise

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"lockd/internal/chans"
)

// Config says what to run and when it must end.
type Config struct {
	// Path is the program, Args its arguments with the program's name in front.
	Path      string
	Args, Env []string
	// StopSignal asks the command to end. SIGKILL follows KillAfter later.
	StopSignal syscall.Signal
	KillAfter  time.Duration
	// Mixed has signals go to the command alone, which must pass them on. Its children get StopSignal when it
	// has ended.
	Mixed bool
	// TimeLeft returns how long the command may still run before it must get
	// SIGKILL. If it is nil, the command has no deadline.
	TimeLeft func() time.Duration
	// Warn tells the user that processes do not get a signal or do not end.
	Warn func(error)
}

// Process is a running command. It reaps all children of this process, because process 1
// of a container must do so.
type Process struct {
	config  Config
	pid     int
	files   [3]*os.File
	socket  *os.File
	reports *bufio.Reader
	// restoreTerminal undoes the settings of a full-screen program.
	restoreTerminal func()
	supervisor      *os.Process
	// supervisorEnded is closed when the supervisor has ended, childless when this
	// process has no child.
	supervisorEnded, childless chan struct{}

	closing atomic.Bool
	// sentDeadline is the last one that the supervisor was told.
	sentDeadline time.Duration

	signals  chan os.Signal
	prepared sync.WaitGroup
	// changes receives the report of the command's end.
	changes chan report
	// done is closed after ended was set, which is the report of the command's end.
	done  chan struct{}
	ended report
	// terminated says that this process got TERM. It is set before done is closed.
	terminated bool
	// finished is closed when no process is left, after killed and finishedAt were set.
	finished   chan struct{}
	killed     bool
	finishedAt time.Duration
	// survivors receives the names of processes that SIGKILL does not end.
	survivors chan string
}

// ErrSupervisor is in the error of Prepare or Start if the second process could not start. Other
// errors are the command's.
var ErrSupervisor = errors.New("the supervisor process could not start")

// ErrNoTimeLeft is the error of Start if the deadline was over before the command could start.
var ErrNoTimeLeft = errors.New("no time is left for the command")

// Prepare starts the supervisor, which takes milliseconds that the caller can spend waiting for its lock. The caller
// must call Close. files are the command's stdin, stdout and stderr; a nil one is /dev/null. keep is a file that stays
// open until the command has ended, even if this process is killed, or nil. The command does not get it.
func Prepare(files [3]*os.File, keep *os.File) (*Process, error) {
	p := &Process{
		files: files, signals: make(chan os.Signal, 64), changes: make(chan report), survivors: make(chan string, 1),
		supervisorEnded: make(chan struct{}), childless: make(chan struct{}),
		done: make(chan struct{}), finished: make(chan struct{}),
	}
	var err error
	if p.socket, err = p.startSupervisor(keep); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSupervisor, err)
	}
	p.reports = bufio.NewReader(p.socket)
	p.prepared.Go(func() { signal.Notify(p.signals, forwarded()...) }) // it is slow; Start drops those that come too early
	return p, nil
}

// Start starts the command. From now on signals go to the command. If ctx is done before that, Start returns its
// cause.
func (p *Process) Start(ctx context.Context, config Config) error {
	p.config = config
	p.prepared.Wait()
	for range len(p.signals) {
		if s := <-p.signals; asksToEnd(s.(syscall.Signal)) { // ctx may not show it yet
			chans.TrySend(p.signals, s)
		}
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	p.restoreTerminal = saveTerminal(p.files[0], p.files[1])
	return p.launch()
}

// startSupervisor starts the supervisor and returns the socket to it. The supervisor
// finds its end of the socket and the file to keep under the numbers that they have here,
// so that they replace no file that this process was started with.
func (p *Process) startSupervisor(keep *os.File) (*os.File, error) {
	program, err := ownProgram()
	if err != nil {
		return nil, err
	}
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, err
	}
	syscall.CloseOnExec(pair[0])
	defer syscall.Close(pair[1])
	// "pkill -f lockctl" must not end it, so it has a name of its own.
	args := []string{"lockd-supervisor", SupervisorCommand, strconv.Itoa(pair[1])}
	if keep != nil {
		kept, err := syscall.Dup(int(keep.Fd())) // it is not closed on exec
		if err != nil {
			return nil, err
		}
		defer syscall.Close(kept)
		args = append(args, strconv.Itoa(kept))
	}
	p.supervisor, err = os.StartProcess(program, args, &os.ProcAttr{Files: p.files[:]})
	if err != nil {
		return nil, errors.Join(err, syscall.Close(pair[0]))
	}
	adoptOrphans() // those of a supervisor that was killed
	go func() {
		_, _ = p.supervisor.Wait() // how it ended does not matter, and reap may know it first
		close(p.supervisorEnded)
	}()
	go func() {
		reap(func(pid int, status syscall.WaitStatus) {
			// A stopped supervisor would neither report the command's end nor enforce the deadline.
			if pid == p.supervisor.Pid && status.Stopped() && status.StopSignal() == syscall.SIGSTOP {
				_ = p.supervisor.Signal(syscall.SIGCONT) // it may have ended
			}
		})
		close(p.childless)
	}()
	return os.NewFile(uintptr(pair[0]), "supervisor"), nil
}

// launch lets the supervisor start the command.
func (p *Process) launch() error {
	l := launch{
		Path: p.config.Path, Args: p.config.Args, Env: p.config.Env, Mixed: p.config.Mixed,
		StopSignal: p.config.StopSignal, KillAfter: p.config.KillAfter, Deadline: p.deadline(),
	}
	first, err := p.sendLaunch(l)
	for err == nil && first.Late && p.config.TimeLeft() > 0 { // the lease was renewed meanwhile
		l.Deadline = p.deadline()
		first, err = p.sendLaunch(l)
	}
	switch {
	case err != nil:
		err = fmt.Errorf("%w: %w", ErrSupervisor, err)
	case first.Late:
		err = ErrNoTimeLeft
	case first.PID == 0:
		err = &os.PathError{Op: "start", Path: p.config.Path, Err: first.Errno}
	default:
		p.pid = first.PID
		go p.receive()
		go p.run()
	}
	return err
}

func (p *Process) sendLaunch(l launch) (answer report, err error) {
	if err = write(p.socket, l); err == nil {
		err = read(p.reports, &answer)
	}
	return answer, err
}

// PID returns the command's process id.
func (p *Process) PID() int { return p.pid }

// Done is closed when the command has ended. Processes that it started may still run.
func (p *Process) Done() <-chan struct{} { return p.done }

// ExitCode waits for the end of the command. It returns the command's own exit code,
// or 128+n if signal n ended it.
func (p *Process) ExitCode() int {
	<-p.done
	if p.ended.Status.Signaled() {
		return 128 + int(p.ended.Status.Signal())
	}
	return p.ended.Status.ExitStatus()
}

// SinceEnd waits for the end of the command, and returns how long ago that was. After
// Stop, it is the end of the last process. It may have been while this process was stopped.
func (p *Process) SinceEnd() time.Duration {
	<-p.done
	select {
	case <-p.finished:
		return uptime() - p.finishedAt
	default:
		return uptime() - p.ended.Ended
	}
}

// Interrupted waits for the end of the command, and reports whether a signal ended it or
// this process got TERM. The command then had no chance to end what it had started.
func (p *Process) Interrupted() bool {
	<-p.done
	return p.terminated || p.ended.Status.Signaled()
}

// Overdue waits for the end of the command, and reports whether the supervisor killed it at the last
// deadline that it knew. TimeLeft may have grown since, while this process was stopped or too slow
// to pass that on.
func (p *Process) Overdue() bool {
	<-p.done
	return p.ended.Overdue
}

// Stop ends the command and every process that descends from it. Each gets StopSignal
// first, and SIGKILL when KillAfter or the time left is over. Stop returns when none is
// left, and reports whether SIGKILL was needed.
//
// Config.Mixed applies only with gently, and until ctx is done.
//
// This process may be unable to end some, for example those of another user. Stop then
// waits until they have ended or ctx is done, and returns the names of those that are
// left.
func (p *Process) Stop(ctx context.Context, gently bool) (killed bool, survivors string) {
	_ = p.supervisor.Signal(syscall.SIGCONT) // somebody may have stopped it
	p.send(order{Stop: true, Gently: gently})
	var given, lost <-chan struct{}
	if gently {
		lost = ctx.Done()
	}
	for {
		select {
		case <-lost:
			lost = nil
			p.send(order{Stop: true})
		case <-p.finished:
			return p.killed, ""
		case survivors = <-p.survivors:
			given = ctx.Done()
			if ctx.Err() == nil {
				p.config.Warn(fmt.Errorf("these cannot be ended, so lockctl keeps the lock until they have ended: %s", survivors))
			}
		case <-given:
			return true, survivors
		}
	}
}

// Dismiss ends the supervisor, but none of the processes that the command has left.
func (p *Process) Dismiss() {
	p.closing.Store(true)
	_ = p.supervisor.Kill() // it may have ended
}

// Close is Dismiss, and waits for the end of the supervisor.
func (p *Process) Close() {
	p.Dismiss()
	<-p.supervisorEnded
	_ = p.socket.Close() // receive may have closed it
}

// run handles all that happens to the command until it ends.
func (p *Process) run() {
	defer close(p.done)
	ticker := time.NewTicker(leaseInterval)
	defer ticker.Stop()
	p.updateDeadline() // the launch may have taken most of the first one
	for {
		select {
		case s := <-p.signals:
			p.forward(s.(syscall.Signal))
		case <-ticker.C:
			p.updateDeadline()
		case p.ended = <-p.changes:
			if p.ended.Status.Signal() == syscall.SIGKILL {
				p.restoreTerminal()
			}
			return
		}
	}
}

// receive handles the supervisor's reports until the supervisor ends.
func (p *Process) receive() {
	defer p.socket.Close() // the supervisor then exits
	hasEnded := false
	for {
		var r report
		if read(p.reports, &r) != nil {
			break
		}
		switch {
		case r.Finished:
			p.finish(r.Killed, r.Ended)
			return
		case r.Survivors != "":
			p.survivors <- r.Survivors
		case r.Refused != "":
			p.config.Warn(fmt.Errorf("these do not get the signal, because they belong to another user: %s. End them as that user", r.Refused))
		case !hasEnded && r.Ended != 0:
			hasEnded = true
			p.changes <- r
		}
	}
	if !p.closing.Load() {
		p.killOrphans(hasEnded)
	}
}

func (p *Process) finish(killed bool, at time.Duration) {
	p.killed, p.finishedAt = killed, at
	close(p.finished)
}

// killOrphans kills what a supervisor leaves that was killed itself. The kernel has killed
// the command.
func (p *Process) killOrphans(hasEnded bool) {
	if !hasEnded {
		p.config.Warn(fmt.Errorf("%s was killed, because its supervisor process was killed", p.config.Args[0]))
		p.changes <- report{Ended: uptime(), Status: syscall.WaitStatus(syscall.SIGKILL)}
	}
	giveUp, reported := uptime()+killTimeout, false
	for round, pause := 1, minPause; ; round++ {
		all, _ := descendants()
		for _, d := range all {
			_ = syscall.Kill(d.pid, syscall.SIGKILL)
		}
		select {
		case <-p.childless:
			p.finish(true, uptime())
			return
		case <-time.After(pause):
		}
		if !reported && len(all) > 0 && round >= minKillRounds && uptime() > giveUp {
			p.survivors <- describe(all)
			reported, pause = true, wakeInterval
		}
	}
}

// send fails only if the supervisor has ended, which receive notices. A file takes one write at a time.
func (p *Process) send(o order) { _ = write(p.socket, o) }

// deadline returns when the command must get SIGKILL, in terms of uptime, or 0.
func (p *Process) deadline() time.Duration {
	if p.config.TimeLeft == nil {
		return 0
	}
	return uptime() + p.config.TimeLeft()
}

// updateDeadline does not pass on renewals that change next to nothing.
func (p *Process) updateDeadline() {
	if deadline := p.deadline(); (deadline - p.sentDeadline).Abs() > time.Millisecond {
		p.sentDeadline = deadline
		p.send(order{Deadline: deadline})
	}
}

// forward lets the supervisor forward a signal.
func (p *Process) forward(s syscall.Signal) {
	if s == syscall.SIGCONT {
		_ = p.supervisor.Signal(s) // it may have been stopped together with this process
	}
	p.terminated = p.terminated || s == syscall.SIGTERM
	p.send(order{Forward: s})
}

// saveTerminal returns a function that restores the terminal's present settings. It does nothing in a pipeline,
// where they may be those of another program, and in the background.
func saveTerminal(stdin, stdout *os.File) (restore func()) {
	fd := int(stdin.Fd())
	state, err := term.GetState(fd)
	return func() {
		group, _ := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
		if err == nil && term.IsTerminal(int(stdout.Fd())) && group == syscall.Getpgrp() {
			_ = term.Restore(fd, state) // fails only if the terminal is gone
		}
	}
}
