package supervise

import (
	"bytes"
	"os"
	"os/exec"
	"strconv"
	"strings"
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
func setName(name string) { _ = os.WriteFile("/proc/self/comm", []byte(name), 0) }

// publishEnvironment keeps the command's environment where LostVariable finds it, until this process ends.
func publishEnvironment(env []string) {
	if file, err := unix.MemfdCreate(environmentFile, unix.MFD_CLOEXEC); err == nil {
		_, _ = unix.Write(file, []byte(strings.Join(env, "\x00"))) // only a hint depends on it
	}
}

// processes returns the parent of each process that /proc shows.
func processes() map[int]int {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil
	}
	parents := make(map[int]int)
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			if parent := parentOf(pid); parent != 0 {
				parents[pid] = parent
			}
		}
	}
	return parents
}

// parentOf reads /proc/PID/stat (proc_pid_stat(5)): after the program's name in brackets,
// which may contain anything, come state and parent. It returns 0 if the process has
// ended. All processes are read while the lease runs out, and os.ReadFile would take four
// times as long.
func parentOf(pid int) int {
	file, err := unix.Open("/proc/"+strconv.Itoa(pid)+"/stat", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	buffer := make([]byte, 512)
	n, err := unix.Read(file, buffer)
	_ = unix.Close(file)
	if err != nil {
		return 0
	}
	fields := bytes.Fields(buffer[bytes.LastIndexByte(buffer[:n], ')')+1 : n])
	if len(fields) < 2 {
		return 0
	}
	parent, _ := strconv.Atoi(string(fields[1])) // 0 if it is no number
	return parent
}

// nameOf returns the name of a process's program and the id of its user.
func nameOf(pid int) (name string, uid uint32, err error) {
	folder := "/proc/" + strconv.Itoa(pid)
	var found unix.Stat_t
	if err := unix.Stat(folder, &found); err != nil {
		return "", 0, err
	}
	text, err := os.ReadFile(folder + "/comm")
	return strings.TrimSpace(string(text)), found.Uid, err
}
