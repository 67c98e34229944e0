package supervise

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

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
	for _, p := range ancestors() {
		all = append(all, p.environment()...)
	}
	return all
})

// ancestors returns the processes above this one, as far as the system shows them. Its parent comes first.
func ancestors() (all []process) {
	for p, found := lookUp(os.Getppid()); found; p, found = lookUp(p.parent) {
		all = append(all, p)
	}
	return all
}

func (p process) environment() []string {
	text, _ := os.ReadFile(environmentOf(p)) // only root can read that of another user
	return strings.Split(string(text), "\x00")
}

// environmentFile names the file in which a supervisor keeps its command's environment.
const environmentFile = "lockd-environment"

// environmentOf returns the path of a process's environment. For a supervisor, that is its command's.
func environmentOf(p process) string {
	if p.isSupervisor() {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.pid)) // the pattern is valid
		for _, file := range files {
			if target, _ := os.Readlink(file); strings.HasPrefix(target, "/memfd:"+environmentFile) {
				return file
			}
		}
	}
	return fmt.Sprintf("/proc/%d/environ", p.pid)
}
