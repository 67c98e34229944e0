package supervise

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// This file tells the daemons that a command has left from its workers. See DESIGN.md.

// sortRest returns the processes that belong to no daemon. A reader has a pipe as its stdin, as tee does, and exits by
// itself after the workers. A process belongs to a daemon if it descends from one, or reads its output. In all,
// parents must come before their children.
func (s *supervisor) sortRest(all []process) (workers, readers []process) {
	daemons, daemonOutputs := make(map[int]bool), make(map[string]bool)
	for known := -1; known < len(daemons); {
		known = len(daemons)
		for _, p := range all {
			if daemons[p.pid] {
				continue
			}
			if daemons[p.parent] || s.isDaemon(p) || daemonOutputs[p.pipeAt(0)] {
				daemons[p.pid] = true
				for _, pipe := range p.outputPipes() {
					daemonOutputs[pipe] = true
				}
			}
		}
	}
	jobInput := process{pid: os.Getpid()}.pipeAt(0)
	isReader := make(map[int]bool)
	for _, p := range all {
		input := p.pipeAt(0)
		switch {
		case daemons[p.pid]:
		case isReader[p.parent], input != "" && input != jobInput:
			isReader[p.pid] = true
			readers = append(readers, p)
		default:
			workers = append(workers, p)
		}
	}
	return workers, readers
}

// isDaemon reports whether p runs under setsid or nohup. A nested supervisor has its own session, too.
func (s *supervisor) isDaemon(p process) bool {
	if p.pid < 0 || p.isSupervisor() {
		return false
	}
	if s.isDaemonSession(p.session()) {
		return true
	}
	if p.ignores(syscall.SIGHUP) && !s.inheritsNohup {
		return true
	}
	// Node.js and many servers handle HUP in spite of nohup. bash and zsh record the program that they have started.
	return HasProc() && namesNohup(p.environment()) && !namesNohup(s.Env)
}

// isDaemonSession reports whether the job has detached that session from itself. It has not if it has waited for the
// session's leader, as su and sudo do.
func (s *supervisor) isDaemonSession(id int) bool {
	if id == 0 || id == s.callerSession || id == s.tree.first {
		return false
	}
	leader := process{pid: id}
	return !adopts || leader.exists() || s.orphans.has(id)
}

func namesNohup(environment []string) bool {
	return slices.ContainsFunc(environment, func(variable string) bool {
		program, found := strings.CutPrefix(variable, "_=")
		return found && filepath.Base(program) == "nohup"
	})
}

// pipeAt identifies the pipe that p has open as fd. It returns "" for any other file, or if the system does not tell.
func (p process) pipeAt(fd int) string {
	target, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", p.pid, fd))
	if !HasProc() || !strings.HasPrefix(target, "pipe:") {
		return ""
	}
	return target
}

func (p process) outputPipes() []string {
	return slices.DeleteFunc([]string{p.pipeAt(1), p.pipeAt(2)}, func(pipe string) bool { return pipe == "" })
}

// session returns 0 if p has exited.
func (p process) session() int {
	id, _ := unix.Getsid(p.pid)
	return max(id, 0)
}

// orphanExits remembers the adopted processes that have exited with 0. The daemon of a double fork stays in the session
// of such a process. Its methods may be called from any goroutine.
type orphanExits struct {
	mu   sync.Mutex
	pids map[int]bool
}

func (o *orphanExits) add(pid int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.pids) >= maxOrphanExits {
		sessions := make(map[int]bool)
		for _, p := range allProcesses() {
			sessions[p.session()] = true
		}
		maps.DeleteFunc(o.pids, func(pid int, _ bool) bool { return !sessions[pid] })
	}
	o.pids[pid] = true
}

func (o *orphanExits) has(pid int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.pids[pid]
}

// mustStayForDaemons reports whether the supervisor of an outer job would take one of daemons for a worker. It has not
// seen the exits in s.orphans.
func (s *supervisor) mustStayForDaemons(daemons []process) bool {
	isOfDoubleFork := func(p process) bool { return s.orphans.has(p.session()) }
	return slices.ContainsFunc(daemons, isOfDoubleFork) && slices.ContainsFunc(ancestors(), process.isSupervisor)
}

// stayForDaemons returns when the last daemon has exited. Under its new name and in its own session, this process is a
// daemon for the outer job, and so are its descendants. It closes kept and all inherited files, for whose end the
// caller of lockctl may wait.
func (s *supervisor) stayForDaemons(kept []int) {
	setName(daemonParentName)
	_ = s.terminal.Close() // it may be nil
	files, _ := os.ReadDir("/proc/self/fd")
	for _, file := range files {
		fd, _ := strconv.Atoi(file.Name()) // it is a number
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		isInherited := err == nil && flags&unix.FD_CLOEXEC == 0
		if isInherited || slices.Contains(kept, fd) {
			_ = unix.Close(fd) // nothing uses it any more
		}
	}
	for s.statuses != nil {
		c, open := <-s.statuses
		s.takeStatuses(c, open)
	}
}
