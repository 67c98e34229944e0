package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

// cpuPeriod is the kernel's default period of a CPU limit, in microseconds.
const cpuPeriod = 100_000

// limitCPU moves a process into a new cgroup with that many cores, unless that is zero. Call remove when the process
// has exited, even after an error.
func limitCPU(pid int, cores float64) (remove func(), err error) {
	if cores == 0 {
		return func() {}, nil
	}
	root, file := "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us"
	if _, err := os.Stat(filepath.Join(root, file)); err != nil { // version 2
		root, file = "/sys/fs/cgroup", "cpu.max"
	}
	group := filepath.Join(root, fmt.Sprint("lockd-bench-", pid))
	set := func(file string, value int) error {
		return os.WriteFile(filepath.Join(group, file), []byte(strconv.Itoa(value)), 0o600)
	}
	if err = os.Mkdir(group, 0o755); err == nil {
		err = set(file, int(cores*cpuPeriod))
	}
	if err == nil {
		err = set("cgroup.procs", pid)
	}
	if err != nil {
		err = fmt.Errorf("limit the CPU time, which needs root on Linux: %w", err)
	}
	return func() { _ = os.Remove(group) }, err // an empty cgroup does no harm
}
