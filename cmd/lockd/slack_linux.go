package main

import (
	"syscall"
	"time"
)

// relaxTimers lets the kernel wake this process up to 1 ms late (prctl(2)). Go's runtime polls
// every 20 µs after each wake-up, which is otherwise a third of an idle node's CPU time. In a build with
// cgo the call fails, and only TimerSlackNSec in the systemd unit has this effect.
func relaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(time.Millisecond), 0)
}
