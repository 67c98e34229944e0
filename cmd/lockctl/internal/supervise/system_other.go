//go:build unix && (!linux || noproc)

package supervise

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// This file is for macOS and the BSDs. The build tag noproc lets the tests run it on Linux.

const adopts = false

func commandAttributes() *syscall.SysProcAttr { return new(syscall.SysProcAttr) }

func startWitness() *witness { return nil }

func (*witness) end() {}

func ownProgram() (string, error) { return os.Executable() }

// uptime is wall time: these systems have no other clock that all processes share
// and that advances while the machine is suspended.
func uptime() time.Duration { return time.Duration(time.Now().UnixNano()) }

// TryStart finds out nothing on these systems.
func TryStart(string) error { return nil }

func adoptOrphans() {}

func setName(string) {}

func publishEnvironment([]string) {}

// HasProc reports whether /proc shows the pids that this process uses.
func HasProc() bool { return false }

// allProcesses returns the processes that ps shows, by pid. It leaves zombies out, because this process
// cannot reap them.
func allProcesses() map[int]process {
	ps := exec.Command("/bin/ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid=", "-o", "state=", "-o", "args=")
	ps.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not cut the list short
	out, _ := ps.Output()                                // reap may take its exit code
	all := make(map[int]process)
	for line := range strings.Lines(string(out)) {
		var p process
		var state, program string
		_, err := fmt.Sscan(line, &p.pid, &p.parent, &p.group, &state, &program)
		p.name = filepath.Base(program)
		p.setState(state)
		if err == nil && p.pid != ps.Process.Pid && !p.isZombie {
			all[p.pid] = p
		}
	}
	return all
}

func lookUp(pid int) (p process, found bool) { return process{pid: pid}, false }

func statusOf(int, string) string { return "" }

type hiddenProcesses struct{}

func newHiddenProcesses(int) *hiddenProcesses { return nil }

func (*hiddenProcesses) track() {}

func (*hiddenProcesses) searchForChild() {}

func (*hiddenProcesses) addTo(map[int]process) {}
