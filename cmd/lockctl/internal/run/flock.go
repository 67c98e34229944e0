package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/supervise"
)

// lockFile takes the lock of --flock, and returns nil without one. It comes before the
// cluster's lock: a program on this machine must not keep other machines waiting. A
// missing file is created, as flock(1) does.
func (x *execution) lockFile(ctx context.Context) (*os.File, error) {
	if x.Flock == "" {
		return nil, nil
	}
	file, err := os.OpenFile(x.Flock, os.O_RDONLY|os.O_CREATE|syscall.O_NOCTTY|syscall.O_NONBLOCK, 0o666) // a FIFO would wait
	if errors.Is(err, syscall.EISDIR) {
		file, err = os.Open(x.Flock)
	}
	if err == nil {
		if err = x.waitForFile(ctx, file); err == nil {
			return file, nil
		}
		_ = file.Close() // nothing was written
	}
	if ctx.Err() != nil || errors.As(err, new(*exit.Error)) {
		return nil, err
	}
	return nil, exit.With(exit.Failed, fmt.Errorf("--flock %s: %w", x.Flock, err))
}

func (x *execution) waitForFile(ctx context.Context, file *os.File) error {
	how := unix.LOCK_EX
	if x.Want.Mode == api.Shared {
		how = unix.LOCK_SH
	}
	fd := int(file.Fd())
	if err := unix.Flock(fd, how|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
		return err
	}
	occupied := func() error {
		return exit.With(x.ExitCodeIfOccupied, fmt.Errorf("occupied: %s has locked %s", lockerOf(file), x.Flock))
	}
	if !x.WaitForever && x.Wait <= 0 {
		return occupied()
	}
	x.sayWaiting("waiting for the lock of %s, which %s holds", x.Flock, lockerOf(file))
	granted := make(chan error, 1)
	go func() { granted <- unix.Flock(fd, how) }() // nothing interrupts it: it ends with the process
	var timeout <-chan time.Time
	if !x.WaitForever {
		timeout = time.After(time.Until(x.waitUntil))
	}
	select {
	case err := <-granted:
		return err
	case <-timeout:
		return occupied()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// lockerOf names the process that has locked the file with flock(2).
func lockerOf(file *os.File) string {
	const unknown = "another program on this machine"
	var f unix.Stat_t
	if !supervise.HasProc() || unix.Fstat(int(file.Fd()), &f) != nil {
		return unknown
	}
	id := fmt.Sprintf(" %02x:%02x:%d ", unix.Major(uint64(f.Dev)), unix.Minor(uint64(f.Dev)), f.Ino)
	// Several processes may have inherited the lock, and the one that took it may have ended.
	holder := 0
	infos, _ := filepath.Glob("/proc/[0-9]*/fdinfo/*") // the pattern is well-formed
	for _, info := range infos {
		taker := lockPID(info, id)
		pid, _ := strconv.Atoi(strings.Split(info, "/")[2]) // it is a number
		if taker != 0 && pid != os.Getpid() && holder != taker {
			holder = pid
		}
	}
	if holder == 0 { // a process of another user, whose files are hidden
		holder = lockPID("/proc/locks", id)
	}
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", holder))
	if err != nil {
		return unknown
	}
	return fmt.Sprintf("%s (pid %d)", strings.TrimSpace(string(name)), holder)
}

// lockPID returns the process that took the lock of the file with this id, according to
// /proc/locks (proc_locks(5)) or the lines in /proc/PID/fdinfo that have the same format. It
// returns 0 if there is no such lock.
func lockPID(list, id string) int {
	text, _ := os.ReadFile(list) // the process may have ended
	for line := range strings.Lines(string(text)) {
		_, lock, isFlock := strings.Cut(line, ": FLOCK ")
		if fields := strings.Fields(lock); isFlock && strings.Contains(lock, id) && len(fields) > 2 {
			pid, _ := strconv.Atoi(fields[2]) // 0 if it is no number
			return pid
		}
	}
	return 0
}
