//go:build !noproc

package supervise

import (
	"bytes"
	"cmp"
	"maps"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// pidLimit is the highest pid that Linux can be configured for.
const pidLimit = 1 << 22

// searchMargin is how many more pids a search tries after it has found a child. It is the kernel's default pid_max.
const searchMargin = 1 << 15

// hiddenProcesses finds the processes that the mount option hidepid keeps out of /proc, such as one with a
// file capability. System calls still know them by pid. To try all pids takes seconds, which a job at
// the end of its lease does not have. So it follows the pids as the kernel hands them out. Its methods accept nil.
type hiddenProcesses struct {
	// candidates has the pids that were handed out since the command started, up to lastPID, and are in use.
	candidates map[int]bool
	lastPID    int
	// command is the pid with which the job began.
	command int
}

// newHiddenProcesses returns nil if /proc hides nothing.
func newHiddenProcesses(command int) *hiddenProcesses {
	mounts, _ := os.ReadFile("/proc/self/mounts")
	if !HasProc() || !bytes.Contains(mounts, []byte("hidepid=")) {
		return nil
	}
	h := &hiddenProcesses{candidates: make(map[int]bool), lastPID: command, command: command}
	h.search(command, command)
	return h
}

// track brings candidates up to date.
func (h *hiddenProcesses) track() {
	if h == nil {
		return
	}
	maps.DeleteFunc(h.candidates, func(pid int, _ bool) bool { return !process{pid: pid}.exists() })
	last := lastNumberIn("/proc/loadavg")
	if last == 0 { // the option subset=pid hides that file, too
		return
	}
	if last < h.lastPID { // the pids have wrapped around
		h.search(h.lastPID, maxPID())
		h.lastPID = 0
	}
	// The kernel hands out a pid a moment before its process can be found.
	const overlap = 256
	h.search(h.lastPID-overlap, last)
	h.lastPID = last
}

// searchForChild finds a child of this process that track has missed, and the processes with nearby pids.
func (h *hiddenProcesses) searchForChild() {
	if h == nil || !hasChild() { // without a child, the search would try every pid
		return
	}
	scanPIDs(h.command, maxPID(), func(pid int) bool {
		if !(process{pid: pid}).exists() {
			return false
		}
		h.candidates[pid] = true
		return isChild(pid)
	})
}

// scanPIDs calls matches for the pids from 1 to highest, and stops searchMargin steps after the last match. Each step
// tries one pid upwards from command, and one upwards from 1, because pids may wrap around far below highest.
func scanPIDs(command, highest int, matches func(pid int) bool) {
	for step, lastStep := 0, highest; step <= lastStep; step++ {
		if pid := command + step + 1; pid <= highest && matches(pid) {
			lastStep = step + searchMargin
		}
		if pid := step + 1; pid <= command && matches(pid) {
			lastStep = step + searchMargin
		}
	}
}

func (h *hiddenProcesses) search(first, last int) {
	for pid := max(1, first); pid <= last; pid++ {
		if (process{pid: pid}).exists() {
			h.candidates[pid] = true
		}
	}
}

// addTo adds the candidates that all lacks.
func (h *hiddenProcesses) addTo(all map[int]process) {
	if h == nil {
		return
	}
	h.track()
	for pid := range h.candidates {
		if _, isShown := all[pid]; !isShown {
			group, _ := unix.Getpgid(pid) // it may have exited
			all[pid] = process{pid: pid, parent: hiddenParent(pid), group: group}
		}
	}
}

// hiddenParent returns 0 if the parent is unknown. Before Linux 6.13, it finds only children of this
// process. Each process of the job becomes one when its ancestors have exited.
func hiddenParent(pid int) int {
	if isChild(pid) {
		return os.Getpid()
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	var info unix.PidfdInfo
	if err := unix.IoctlPidfdInfo(fd, &info); err != nil {
		return 0
	}
	return int(info.Ppid)
}

func isChild(pid int) bool {
	return unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) == nil
}

func hasChild() bool {
	return unix.Waitid(unix.P_ALL, 0, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) == nil
}

func maxPID() int { return cmp.Or(lastNumberIn("/proc/sys/kernel/pid_max"), pidLimit) }

// lastNumberIn returns the last word of a file, or 0 if that is no number.
func lastNumberIn(path string) int {
	content, _ := os.ReadFile(path)
	text := strings.TrimSpace(string(content))
	number, _ := strconv.Atoi(text[strings.LastIndexByte(text, ' ')+1:])
	return number
}
