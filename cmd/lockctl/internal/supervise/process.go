package supervise

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/internal/chans"
)

// Process is a running job. It reaps all children of this process, because process 1
// of a container must do so.
type Process struct {
	config  Config
	command launched
	files   [3]*os.File
	socket  *os.File
	link    link
	// restoreTerminal undoes the settings of a full-screen program.
	restoreTerminal func()
	supervisor      *os.Process
	// supervisorEnded is closed when the supervisor has ended, childless when this
	// process has no child.
	supervisorEnded, childless chan struct{}
	// cancelled is done when a signal has made the supervisor exit. Its cause has the exit code.
	cancelled context.Context
	cancel    context.CancelCauseFunc

	closing atomic.Bool
	// aborted says that Abort was called.
	aborted atomic.Bool

	signals  chan os.Signal
	prepared sync.WaitGroup
	// probes receives a value for each reportProbe.
	probes chan struct{}

	// outcome is that of the last report. It is set before done is closed.
	outcome atomic.Pointer[Outcome]
	// rest and mustStay are set before done is closed, too. They are those of reportDetached.
	rest     string
	mustStay bool
	// done is closed when the job is detached or finished, and finished when no process is left.
	done, finished chan struct{}
	// stuck is closed after survivors was set, which names the processes that SIGKILL does not stop.
	stuck     chan struct{}
	survivors string
}

// ErrSupervisor is in the error of Prepare or Start if the second process could not start.
var ErrSupervisor = errors.New("the supervisor process could not start")

// ErrNoTimeLeft is the error of Start if the deadline was over before the command could start.
var ErrNoTimeLeft = errors.New("no time is left for the command")

// IsCommandError reports whether Start has failed because the command cannot be executed.
func IsCommandError(err error) bool {
	return errors.As(err, new(*os.PathError)) && !errors.Is(err, ErrSupervisor)
}

// Files returns the argument of Prepare for three streams. The command gets no stream that is not a file.
func Files(stdin io.Reader, stdout, stderr io.Writer) (files [3]*os.File) {
	for i, stream := range []any{stdin, stdout, stderr} {
		files[i], _ = stream.(*os.File)
	}
	return files
}

// Prepare starts the supervisor, which takes milliseconds that the caller can spend waiting for its lock. The caller
// must call Close. files are the command's stdin, stdout and stderr; a nil one is /dev/null. keep is a file that stays
// open until the command has ended, even if this process is killed, or nil. The command does not get it.
func Prepare(files [3]*os.File, keep *os.File) (*Process, error) {
	p := &Process{
		files: files, signals: make(chan os.Signal, 64), probes: make(chan struct{}, 1), stuck: make(chan struct{}),
		supervisorEnded: make(chan struct{}), childless: make(chan struct{}),
		done: make(chan struct{}), finished: make(chan struct{}),
	}
	p.cancelled, p.cancel = context.WithCancelCause(context.Background())
	var err error
	if p.socket, err = p.startSupervisor(keep); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSupervisor, err)
	}
	p.link = newLink(p.socket)
	p.prepared.Go(func() { signal.Notify(p.signals, forwarded()...) }) // it is slow; Start drops those that come too early
	return p, nil
}

// WhileWaiting returns the context in which to wait before Start. A signal to the supervisor cancels it, too.
func (p *Process) WhileWaiting(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancelCause(ctx)
	context.AfterFunc(p.cancelled, func() { cancel(context.Cause(p.cancelled)) })
	return ctx
}

// SetWill tells the supervisor what to return from RunSupervisor if this process is killed. Call it only before Start.
func (p *Process) SetWill(will []byte) { p.link.send(launch{Will: will}) }

// noteSupervisorStatus cancels p.cancelled if the supervisor has died of a signal, or has exited with its code.
func (p *Process) noteSupervisorStatus(status syscall.WaitStatus) {
	if code := (Outcome{Status: status}).ExitCode(); code > exit.Signal {
		p.cancel(exit.With(code, exit.Interrupted{Signal: syscall.Signal(code - exit.Signal)}))
	}
}

// Start starts the command. From now on signals go to the command. If ctx is done before that, or the caller has
// gone, Start returns the cause.
func (p *Process) Start(ctx context.Context, config Config) error {
	p.config = config
	p.prepared.Wait()
	for range len(p.signals) {
		if s := <-p.signals; asksToEnd(s.(syscall.Signal)) { // ctx may not show it yet
			chans.TrySend(p.signals, s)
		}
	}
	if err := cmp.Or(context.Cause(ctx), config.Caller.Check()); err != nil {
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
	args := []string{supervisorProgram, SupervisorCommand, strconv.Itoa(pair[1])}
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
		if state, err := p.supervisor.Wait(); err == nil { // or else reap was first
			p.noteSupervisorStatus(state.Sys().(syscall.WaitStatus))
		}
		close(p.supervisorEnded)
	}()
	go func() {
		reap(func(c childStatus) {
			if c.pid == p.supervisor.Pid && c.hasExited() {
				p.noteSupervisorStatus(c.status)
			}
			// A stopped supervisor would neither report the command's end nor enforce the deadline.
			if c.pid == p.supervisor.Pid && c.stopSignal() == syscall.SIGSTOP {
				_ = p.supervisor.Signal(syscall.SIGCONT) // it may have ended
			}
		})
		close(p.childless)
	}()
	return os.NewFile(uintptr(pair[0]), "supervisor"), nil
}

// launch lets the supervisor start the command.
func (p *Process) launch() error {
	command, err := p.sendLaunch()
	for err == nil && command.Late && p.config.TimeLeft() > 0 { // the lease was renewed meanwhile
		command, err = p.sendLaunch()
	}
	switch {
	case err != nil:
		p.killOrphans(newTree(0, 0)) // the command may have started
		<-p.supervisorEnded
		return cmp.Or(context.Cause(p.cancelled), fmt.Errorf("%w: %w", ErrSupervisor, err))
	case command.Late:
		return ErrNoTimeLeft
	case command.PID == 0:
		return &os.PathError{Op: "start", Path: p.config.Path, Err: command.Errno}
	}
	p.command = command
	go p.receiveReports()
	go p.sendOrders()
	return nil
}

func (p *Process) sendLaunch() (launched, error) {
	c := p.config
	p.link.send(launch{Will: c.Will, Path: c.Path, Args: c.Args, Env: c.Env, Policy: c.Policy, Deadline: p.deadline()})
	return receive[launched](p.link)
}

// PID returns the command's process id.
func (p *Process) PID() int { return p.command.PID }

// Done is closed when the job is over: the command has exited, and at most daemons are left.
func (p *Process) Done() <-chan struct{} { return p.done }

// Outcome waits until the job is over, and returns how that came about.
func (p *Process) Outcome() Outcome {
	<-p.done
	return *p.outcome.Load()
}

// Stop begins to stop the job as its Policy says. The channel is closed when no process is left. That
// may never happen, for example with a process of another user.
func (p *Process) Stop() <-chan struct{} {
	p.link.send(order{Kind: orderStop})
	return p.finished
}

// Abort stops a job that has lost its right to run, also after Stop. All processes get the stop signal
// at once, and SIGKILL after within, or when no time is left. Abort returns when none is left, or else
// names those that SIGKILL does not stop.
func (p *Process) Abort(within time.Duration) (survivors string) {
	p.aborted.Store(true)
	p.sendHeartbeat()
	p.link.send(order{Kind: orderAbort, Within: within})
	select {
	case <-p.finished:
	case <-p.stuck:
	}
	if isClosed(p.finished) {
		return ""
	}
	return p.survivors
}

// Dismiss ends the supervision, but none of the processes that the command has left.
func (p *Process) Dismiss() {
	p.closing.Store(true)
	if p.supervisorStays() {
		p.link.send(order{Kind: orderStay})
	} else {
		_ = p.supervisor.Kill() // it may have ended
	}
}

// Close is Dismiss, and waits for the end of the supervisor, unless that stays for the job's daemons.
func (p *Process) Close() {
	if !p.closing.Load() {
		p.Dismiss()
	}
	if !p.supervisorStays() {
		<-p.supervisorEnded
	}
	_ = p.socket.Close() // nothing was left to send
}

func (p *Process) supervisorStays() bool { return isClosed(p.done) && p.mustStay }

// sendOrders tells the supervisor of signals and renewals for as long as it runs.
func (p *Process) sendOrders() {
	ticker := time.NewTicker(heartbeatInterval)
	defer ticker.Stop()
	p.sendHeartbeat() // the launch may have taken most of the first deadline
	for {
		select {
		case s := <-p.signals:
			p.forward(s.(syscall.Signal))
		case <-p.probes:
			for _, s := range takeSignals(p.signals) {
				p.forward(s)
			}
			p.link.send(order{Kind: orderProbed})
		case <-ticker.C:
			p.sendHeartbeat()
		case <-p.supervisorEnded:
			return
		}
	}
}

func (p *Process) forward(s syscall.Signal) {
	if s == syscall.SIGCONT {
		_ = p.supervisor.Signal(s) // it may have been stopped together with this process
	}
	p.link.send(order{Kind: orderForward, Signal: s})
}

func (p *Process) sendHeartbeat() { p.link.send(order{Kind: orderHeartbeat, Deadline: p.deadline()}) }

// deadline returns when the command must get SIGKILL, in terms of uptime, or 0.
func (p *Process) deadline() time.Duration {
	if p.config.TimeLeft == nil {
		return 0
	}
	return uptime() + p.config.TimeLeft()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
