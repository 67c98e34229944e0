package supervise

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// process is one process of a job, as it was when it was listed. A negative pid stands for a process
// group, as in kill(2). What the system does not tell is zero.
type process struct {
	pid, parent, group int
	name               string
	isPaused, isZombie bool
	// isBusy says that it computes, or waits for a processor or a disk.
	isBusy bool
}

// setState takes a state as ps(1) prints it.
func (p *process) setState(state string) {
	p.isPaused = strings.HasPrefix(state, "T")
	p.isZombie = strings.HasPrefix(state, "Z")
	p.isBusy = strings.HasPrefix(state, "R") || strings.HasPrefix(state, "D")
}

func (p process) isSupervisor() bool { return p.name == supervisorName || p.name == supervisorProgram }

func (p process) exists() bool { return !errors.Is(p.signal(0), syscall.ESRCH) }

func (p process) signal(s syscall.Signal) error { return syscall.Kill(p.pid, s) }

// wake sends a signal that asks p to stop. A paused process must continue to handle it.
func (p process) wake(s syscall.Signal) error {
	err := p.signal(s)
	_ = p.signal(syscall.SIGCONT) // it may have exited
	return err
}

func (p process) forward(s syscall.Signal) error {
	if asksToEnd(s) {
		return p.wake(s)
	}
	return p.signal(s)
}

// handles reports whether p is known to have a handler for s.
func (p process) handles(s syscall.Signal) bool { return p.hasInMask("SigCgt", s) }

// ignores reports whether p is known to ignore s.
func (p process) ignores(s syscall.Signal) bool { return p.hasInMask("SigIgn", s) }

// hasPending reports whether s is known to be queued for p.
func (p process) hasPending(s syscall.Signal) bool { return p.hasInMask("ShdPnd", s) }

func (p process) hasInMask(field string, s syscall.Signal) bool {
	mask, _ := strconv.ParseUint(statusOf(p.pid, field), 16, 64)
	return mask>>(s-1)&1 == 1
}

// mayIgnore reports whether p ignores s, or the system does not tell.
func (p process) mayIgnore(s syscall.Signal) bool {
	ignored, err := strconv.ParseUint(statusOf(p.pid, "SigIgn"), 16, 64)
	return err != nil || ignored>>(s-1)&1 == 1
}

// String names p for people, with its user if that is another: this program may be unable to signal it.
func (p process) String() string {
	switch {
	case p.pid < 0:
		return fmt.Sprint("process group ", -p.pid)
	case p.name == "":
		return fmt.Sprint("process ", p.pid)
	}
	uid, _, _ := strings.Cut(statusOf(p.pid, "Uid"), "\t")
	if uid == "" || uid == strconv.Itoa(os.Getuid()) {
		return fmt.Sprintf("%s (pid %d)", p.name, p.pid)
	}
	if u, err := user.LookupId(uid); err == nil {
		return fmt.Sprintf("%s (pid %d, user %s)", p.name, p.pid, u.Username)
	}
	return fmt.Sprintf("%s (pid %d, uid %s)", p.name, p.pid, uid)
}

// describe names the first maxNames of the processes that are left of a job.
func describe(all []process) string {
	if len(all) == 0 {
		return "processes that the system does not list"
	}
	var names []string
	for _, p := range all[:min(len(all), maxNames)] {
		names = append(names, p.String())
	}
	slices.Sort(names)
	if more := len(all) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
