//go:build unix && !linux

package supervise

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

const adopts = false

func commandAttributes() *syscall.SysProcAttr { return new(syscall.SysProcAttr) }

func startWitness() *witness { return nil }

func (*witness) end() {}

func ownProgram() (string, error) { return os.Executable() }

// uptime is wall time: these systems have no other clock that all processes share
// and that advances while the machine is suspended.
func uptime() time.Duration { return time.Duration(time.Now().UnixNano()) }

func adoptOrphans() {}

func setName(string) {}

func publishEnvironment([]string) {}

// processes returns the parent of each process that ps shows.
func processes() map[int]int {
	ps := exec.Command("/bin/ps", "-A", "-o", "pid=", "-o", "ppid=")
	out, _ := ps.Output() // reap may take its exit code
	parents := make(map[int]int)
	for line := range strings.Lines(string(out)) {
		var pid, parent int
		if _, err := fmt.Sscan(line, &pid, &parent); err == nil && pid != ps.Process.Pid {
			parents[pid] = parent
		}
	}
	return parents
}

func parentOf(int) int { return 0 }

func nameOf(int) (string, uint32, error) { return "", 0, errors.ErrUnsupported }
