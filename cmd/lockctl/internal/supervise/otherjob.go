package supervise

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// DescribeJob names the processes of another lockctl's job: those below the pid lockctl, and those that have file
// open, which may have outlived it. It returns "" if the system shows none.
func DescribeJob(lockctl int, file string) string {
	all := allProcesses()
	var job []process
	for _, p := range all {
		if p.pid == lockctl || p.isSupervisor() || p.isZombie {
			continue
		}
		if isBelow(all, p, lockctl) || p.hasOpen(filepath.Base(file)) {
			job = append(job, p)
		}
	}
	if len(job) == 0 {
		return ""
	}
	slices.SortFunc(job, func(a, b process) int { return a.pid - b.pid })
	return describe(job)
}

func isBelow(all map[int]process, p process, ancestor int) bool {
	for range len(all) { // the list is not a snapshot, so it may contain a cycle
		if p = all[p.parent]; p.pid == 0 || p.pid == ancestor {
			return p.pid != 0
		}
	}
	return false
}

// hasOpen compares names only, because a stat of each open file would hang on a dead file server.
func (p process) hasOpen(name string) bool {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.pid)) // the pattern is valid
	return slices.ContainsFunc(links, func(link string) bool {
		target, _ := os.Readlink(link) // it may have been closed
		return filepath.Base(target) == name
	})
}
