//go:build !noproc

package supervise

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// adopts says that adoptOrphans works.
const adopts = true

// commandAttributes lets the kernel kill the command when the thread that starts it ends.
func commandAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// TryStart returns the error with which the kernel refuses to execute path, as for a script whose interpreter is
// missing. The program does not run: a traced process stops before its first instruction. TryStart returns nil if this
// process may not trace.
func TryStart(path string) error {
	runtime.LockOSThread() // the tracer is a thread
	defer runtime.UnlockOSThread()
	traced := &syscall.SysProcAttr{Ptrace: true, Pdeathsig: syscall.SIGKILL}
	pid, err := syscall.ForkExec(path, []string{path}, &syscall.ProcAttr{Sys: traced})
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ENOEXEC) {
		return &os.PathError{Op: "start", Path: path, Err: err}
	}
	if err == nil {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it is a child, and Prepare's reaper collects it
	}
	return nil
}

// ownProgram is this program, even if an upgrade has replaced its file. Without /proc
// it is what the shell would find.
func ownProgram() (string, error) {
	const running = "/proc/self/exe"
	if _, err := os.Stat(running); err == nil {
		return running, nil
	}
	return exec.LookPath(os.Args[0])
}

// uptime is the same for all processes, and advances while the machine is suspended.
func uptime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("supervise: read CLOCK_BOOTTIME: " + err.Error())
	}
	return time.Duration(t.Nano())
}

// adoptOrphans makes this process the parent of descendants whose parent ends.
func adoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) } // Linux 3.4 has it

// setName sets the name that ps and top show, which has at most 15 bytes. It would be "exe"
// otherwise.
func setName(name string) {
	_ = os.WriteFile("/proc/self/comm", []byte(name), 0)
	_ = os.WriteFile("/proc/thread-self/comm", []byte(name), 0) // the witness inherits this one
}

// publishEnvironment keeps the command's environment where LostVariable finds it, until this process ends.
func publishEnvironment(env []string) {
	if file, err := unix.MemfdCreate(environmentFile, unix.MFD_CLOEXEC); err == nil {
		_, _ = unix.Write(file, []byte(strings.Join(env, "\x00"))) // only a hint depends on it
	}
}

// HasProc reports whether /proc shows the pids that this process uses. After "unshare --pid" without --mount-proc,
// it shows those of the parent namespace, and NSpid has a pid for each of the two.
var HasProc = sync.OnceValue(func() bool {
	self, _ := os.Readlink("/proc/self")
	return self == strconv.Itoa(os.Getpid()) && !strings.Contains(statusField("self", "NSpid"), "\t")
})

// allProcesses returns the processes that /proc shows, by pid.
func allProcesses() map[int]process {
	entries, _ := os.ReadDir("/proc") // without it, none is listed
	all := make(map[int]process)
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			if p, found := lookUp(pid); found {
				all[pid] = p
			}
		}
	}
	return all
}

// lookUp reads /proc/PID/stat (proc_pid_stat(5)): after the program's name in brackets, which may
// contain anything, come state, parent and group. All processes are read while the lease runs out,
// and os.ReadFile would take four times as long.
func lookUp(pid int) (p process, found bool) {
	p.pid = pid
	if !HasProc() {
		return p, false
	}
	file, err := unix.Open("/proc/"+strconv.Itoa(pid)+"/stat", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return p, false
	}
	buffer := make([]byte, 512)
	n, err := unix.Read(file, buffer)
	_ = unix.Close(file)
	if err != nil {
		return p, false
	}
	_, text, _ := strings.Cut(string(buffer[:n]), "(")
	nameEnd := strings.LastIndex(text, ") ")
	if nameEnd < 0 {
		return p, false
	}
	fields := strings.SplitN(text[nameEnd+2:], " ", 4)
	if len(fields) < 4 {
		return p, false
	}
	p.name = text[:nameEnd]
	p.setState(fields[0])
	p.parent, _ = strconv.Atoi(fields[1]) // the kernel writes numbers
	p.group, _ = strconv.Atoi(fields[2])
	return p, true
}

// statusOf returns a field of /proc/PID/status, or "" if that cannot be read.
func statusOf(pid int, field string) string {
	if !HasProc() {
		return ""
	}
	return statusField(strconv.Itoa(pid), field)
}

func statusField(directory, field string) string {
	status, _ := os.ReadFile("/proc/" + directory + "/status")
	_, rest, _ := strings.Cut(string(status), "\n"+field+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}
