package supervise

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// process is one process of the tree. A negative pid stands for a process group, as in
// kill(2).
type process struct {
	pid, parent int
	// depth is how far below this process it is.
	depth int
}

func (p process) exists() bool { return !errors.Is(syscall.Kill(p.pid, 0), syscall.ESRCH) }

// descendants lists the processes that descend from this one. Orphans are among them,
// because this process adopts them. Parents come before their children: a script whose
// present step is ended first would begin the next one. listed is false where the system
// lists no processes.
func descendants() (found []process, listed bool) {
	parents := processes()
	for pid, parent := range parents {
		ancestor := parent
		for depth := range len(parents) { // the list is no snapshot, so it may contain a cycle
			if ancestor == os.Getpid() {
				found = append(found, process{pid, parent, depth})
			}
			if ancestor == os.Getpid() || ancestor == 0 {
				break
			}
			ancestor = parents[ancestor]
		}
	}
	slices.SortFunc(found, func(a, b process) int { return cmp.Compare(a.depth, b.depth) })
	_, listed = parents[os.Getpid()]
	return found, listed
}

// LostVariable returns a variable that a process above this one has, such as the supervisor,
// although sudo or "env -i" have removed it since. It returns "" if there is none, or no /proc.
func LostVariable(name string) string {
	for _, variable := range variablesAbove() {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value
		}
	}
	return ""
}

var variablesAbove = sync.OnceValue(func() (all []string) {
	for pid := os.Getppid(); pid > 0; pid = parentOf(pid) {
		environment, _ := os.ReadFile(environmentOf(pid)) // only root can read that of another user
		all = append(all, strings.Split(string(environment), "\x00")...)
	}
	return all
})

// environmentFile names the file in which a supervisor keeps its command's environment.
const environmentFile = "lockd-environment"

// environmentOf returns the path of a process's environment. For a supervisor, that is its command's.
func environmentOf(pid int) string {
	if name, _, _ := nameOf(pid); name == supervisorName {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
		for _, file := range files {
			if target, _ := os.Readlink(file); strings.HasPrefix(target, "/memfd:"+environmentFile) {
				return file
			}
		}
	}
	return fmt.Sprintf("/proc/%d/environ", pid)
}

// reap waits for all children, also for adopted ones, and reports each change of their
// state. It returns when there is no child left. Since this process adopts the orphans
// among its descendants, there is no descendant left then.
func reap(changed func(pid int, status syscall.WaitStatus)) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED, nil)
		if err == nil {
			changed(pid, status)
		} else if !errors.Is(err, syscall.EINTR) {
			return
		}
	}
}

// describe names processes for people, with their users: a process of another user is
// one that this program may not signal.
func describe(all []process) string {
	var names []string
	for _, p := range all {
		pid := max(p.pid, -p.pid)
		name, uid, err := nameOf(pid)
		if err != nil { // it has just ended, or there is no /proc
			names = append(names, fmt.Sprint("process ", pid))
			continue
		}
		owner := fmt.Sprint("uid ", uid)
		if u, err := user.LookupId(fmt.Sprint(uid)); err == nil {
			owner = "user " + u.Username
		}
		names = append(names, fmt.Sprintf("%s (pid %d, %s)", name, pid, owner))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
