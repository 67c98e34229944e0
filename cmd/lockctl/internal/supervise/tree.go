package supervise

import (
	"errors"
	"os"
	"slices"
	"syscall"
	"time"
)

// A tree finds the processes of a job.
type tree struct {
	// command is the command's pid, or 0 once it has exited.
	command int
	// first is the pid that the command had. A session that it has created for itself has that id.
	first int
	// group is the command's process group if it has one of its own, and else 0.
	group int
	// listed has the pids of the last list. Without adoption, nothing else links an orphan to the job.
	listed map[int]bool
	// hidden is nil if the system shows all processes.
	hidden *hiddenProcesses
	// witness is a child that is not part of the job, or nil.
	witness *witness
}

func newTree(command, group int) *tree {
	return &tree{command: command, first: command, group: group, hidden: newHiddenProcesses(command)}
}

// track must be called about once in a second.
func (t *tree) track() { t.hidden.track() }

// list returns the processes of the job, as far as the system tells. Parents come before their children: a
// script whose present step is stopped first would begin the next one.
func (t *tree) list() []process {
	all := allProcesses()
	if _, isListed := all[os.Getpid()]; !isListed {
		return t.guess()
	}
	t.hidden.addTo(all)
	children := make(map[int][]process)
	var found []process
	for _, p := range all {
		if t.isMember(p) && !t.isMember(all[p.parent]) {
			found = append(found, p)
		} else {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	t.listed = make(map[int]bool)
	for i := 0; i < len(found); i++ {
		t.listed[found[i].pid] = true
		found = append(found, children[found[i].pid]...)
	}
	return slices.DeleteFunc(found, t.witness.is)
}

// isMember reports whether p belongs to the job, whatever its ancestors are.
func (t *tree) isMember(p process) bool {
	switch {
	case p.pid == 0:
		return false
	case p.parent == os.Getpid(), p.pid == t.command:
		return true
	case t.group != 0 && p.group == t.group:
		return true
	}
	return !adopts && t.listed[p.pid]
}

// guess stands in for list where the system lists no processes.
func (t *tree) guess() []process {
	p := process{pid: t.command}
	if t.group != 0 {
		p = process{pid: -t.group, group: t.group}
	}
	if p.pid == 0 || !p.exists() {
		return nil
	}
	return []process{p}
}

// isEmpty reports whether list is empty, once this process has no child. It spares most jobs a start of ps.
func (t *tree) isEmpty() bool {
	if len(t.listed) == 0 && len(t.guess()) == 0 {
		return true
	}
	return len(t.list()) == 0
}

// childStatus is a change of a child's state.
type childStatus struct {
	pid    int
	status syscall.WaitStatus
	// at is the uptime at which the system reported it.
	at time.Duration
}

func (c childStatus) hasExited() bool { return c.status.Exited() || c.status.Signaled() }

// stopSignal returns the signal that has paused the child, or 0. On macOS, the methods Stopped and StopSignal
// of a status do not know SIGSTOP.
func (c childStatus) stopSignal() syscall.Signal {
	if c.hasExited() {
		return 0
	}
	return syscall.Signal(c.status >> 8 & 0xff)
}

// reap waits for all children, also for adopted ones, and reports each change of their
// state. It returns when there is no child left. Since this process adopts the orphans
// among its descendants, there is no descendant left then.
func reap(changed func(childStatus)) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED, nil)
		if err == nil {
			changed(childStatus{pid, status, uptime()})
		} else if !errors.Is(err, syscall.EINTR) {
			return
		}
	}
}
