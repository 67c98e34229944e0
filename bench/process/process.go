package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

type Command struct {
	Path string
	Args []string
	// Log is the file for standard output and standard error.
	Log string
	// Disk delays the fsyncs of the process, unless it is nil.
	Disk *SlowDisk
	// MemoryMiB is the GOMEMLIMIT of the process, unless it is zero.
	MemoryMiB int
	// Cores limits its CPU time, unless it is zero. That needs root on Linux.
	Cores float64
}

// A Process is safe for concurrent use.
type Process struct {
	command Command
	cmd     *exec.Cmd
	ended   chan struct{}
}

// Start starts a process. The caller must call Stop or Kill.
func Start(command Command) (*Process, error) {
	log, err := os.OpenFile(command.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(command.Path, command.Args...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, sysProcAttr()
	if command.MemoryMiB > 0 {
		cmd.Env = append(os.Environ(), fmt.Sprintf("GOMEMLIMIT=%dMiB", command.MemoryMiB))
	}
	p := &Process{command: command, cmd: cmd, ended: make(chan struct{})}
	started := make(chan error)
	go p.run(started)
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// run starts the process and waits for its exit, on a thread that exits with it. The kernel kills the
// process when the thread that started it exits, and a SlowDisk leaves its filter on that thread.
func (p *Process) run(started chan<- error) {
	runtime.LockOSThread()
	defer close(p.ended)
	if p.command.Disk != nil {
		detach, err := p.command.Disk.delayer.Attach()
		if err != nil {
			started <- err
			return
		}
		defer detach()
	}
	if err := p.cmd.Start(); err != nil {
		started <- err
		return
	}
	remove, err := limitCPU(p.PID(), p.command.Cores)
	defer remove()
	if started <- err; err != nil {
		_ = p.cmd.Process.Kill() // it may have exited
	}
	_ = p.cmd.Wait() // the log says how it ended
}

// Ended is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

func (p *Process) PID() int { return p.cmd.Process.Pid }

// Kill kills the process with SIGKILL and waits for its end.
func (p *Process) Kill() error {
	if err := p.signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.ended
	return nil
}

// Stop sends SIGTERM and waits for the process's end. If that takes too long, it kills the process and returns an
// error.
func (p *Process) Stop() error {
	if err := p.signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.ended:
		return nil
	case <-time.After(stopTimeout):
		return errors.Join(fmt.Errorf("%s did not end within %v\n%s", p.command.Path, stopTimeout, p.LastLines()), p.Kill())
	}
}

func (p *Process) signal(s syscall.Signal) error {
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("%v to %s: %w", s, p.command.Path, err)
	}
	return nil
}

// LastLines returns the end of the process's log, for error messages.
func (p *Process) LastLines() string {
	text, err := os.ReadFile(p.command.Log)
	if err != nil {
		return err.Error()
	}
	text = text[max(0, len(text)-maxLastBytes):]
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-lastLines):], "\n")
}
