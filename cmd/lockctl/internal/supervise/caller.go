package supervise

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"lockd/internal/chans"
)

// A Caller is what has started this program. It has gone when the parent process has exited, or an output has lost its
// reader. Only the latter happens to a command on a shared ssh connection, whose sshd lives on.
// A nil Caller never goes.
type Caller struct {
	// parent is 0 if only the outputs count.
	parent  int
	outputs []*os.File
	cause   error
	gone    chan struct{}
}

// WatchCaller polls for the caller until stop is called. Once it has gone, watched is cancelled with cause. An output
// may be nil.
func WatchCaller(ctx context.Context, cause error, outputs ...*os.File,
) (c *Caller, watched context.Context, stop func()) {
	return watch(ctx, &Caller{parent: os.Getppid(), outputs: outputs, cause: cause})
}

// WatchReader is WatchCaller for a program that may outlive its parent.
func WatchReader(ctx context.Context, cause error, output *os.File) (c *Caller, watched context.Context, stop func()) {
	return watch(ctx, &Caller{outputs: []*os.File{output}, cause: cause})
}

func watch(ctx context.Context, c *Caller) (*Caller, context.Context, func()) {
	c.gone = make(chan struct{})
	watched, cancel := context.WithCancelCause(ctx)
	polling, stop := context.WithCancel(context.Background()) // a job may outlive the signal that cancels ctx
	go func() {
		for c.Check() == nil {
			if !chans.Sleep(polling, callerInterval) {
				return
			}
		}
		cancel(c.cause)
		close(c.gone)
	}()
	return c, watched, stop
}

// Check returns the cause if the caller has gone. Unlike Gone, it is never late.
func (c *Caller) Check() error {
	if c == nil {
		return nil
	}
	isOrphan := c.parent != 0 && os.Getppid() != c.parent
	if isOrphan || slices.ContainsFunc(c.outputs, hasHungUp) {
		return c.cause
	}
	return nil
}

// Gone is closed when a poll finds that the caller has gone.
func (c *Caller) Gone() <-chan struct{} {
	if c == nil {
		return nil
	}
	return c.gone
}

// LeadsToSSH reports whether stdout is the one that sshd gave to this session. stdout may be nil.
func LeadsToSSH(stdout *os.File) bool {
	if os.Getenv("SSH_CONNECTION") == "" && LostVariable("SSH_CONNECTION") == "" {
		return false
	}
	leader, _ := unix.Getsid(0) // this process exists
	if leader == os.Getpid() {
		return true
	}
	own, ownErr := stdout.Stat()
	first, firstErr := os.Stat(fmt.Sprintf("/proc/%d/fd/1", leader))
	return HasProc() && ownErr == nil && firstErr == nil && os.SameFile(own, first)
}

// hasHungUp reports whether the other end of a pipe, a socket or a terminal is closed. file may be nil.
func hasHungUp(file *os.File) bool {
	raw, err := file.SyscallConn()
	if err != nil {
		return false
	}
	polled := []unix.PollFd{{Events: unix.POLLOUT}} // macOS reports nothing unless it is asked for an event
	_ = raw.Control(func(fd uintptr) {
		polled[0].Fd = int32(fd)
		_, _ = unix.Poll(polled, 0) // after an error, no event is set
	})
	return polled[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}

// drainClosedPipes becomes the reader of stdout and stderr if they have lost theirs, until this process exits. A shell
// prints "Terminated" before it runs its trap, and would die of SIGPIPE. It does nothing without /proc.
func drainClosedPipes() {
	for path, output := range map[string]*os.File{"/proc/self/fd/1": os.Stdout, "/proc/self/fd/2": os.Stderr} {
		if target, _ := os.Readlink(path); !strings.HasPrefix(target, "pipe:") || !hasHungUp(output) {
			continue
		}
		if reader, err := os.Open(path); err == nil {
			go func() { _, _ = io.Copy(io.Discard, reader) }()
		}
	}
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
