//go:build !noproc

package supervise

import (
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Go never ends the main thread, so the test below must not run on it.
func init() { runtime.LockOSThread() }

func TestASlowWitnessDoesNotDelayTheKill(t *testing.T) {
	var left atomic.Int64
	left.Store(int64(time.Minute))
	config := shellConfig(t, "echo ready; exec sleep 600")
	config.TimeLeft = func() time.Duration { return time.Duration(left.Load()) }
	p, _ := start(t, config)
	all := newTree(0, 0).list()
	at := slices.IndexFunc(all, func(c process) bool { return c.parent == p.supervisor.Pid && c.pid != p.PID() })
	if at < 0 {
		t.Fatalf("no witness among %s", describe(all))
	}

	// A traced witness cannot exit until this thread does, which happens at the end of the test.
	runtime.LockOSThread()
	pid := uintptr(all[at].pid)
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SEIZE, pid, 0, unix.PTRACE_O_TRACEEXIT, 0, 0)
	if errno != 0 {
		t.Skipf("this test needs ptrace: run it as root, or with kernel.yama.ptrace_scope below 2: %v", errno)
	}
	left.Store(0)
	command := process{pid: p.PID()}
	for deadline := time.Now().Add(30 * time.Second); command.exists(); <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the command still runs after its deadline")
		}
	}
}
