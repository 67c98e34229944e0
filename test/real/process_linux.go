package real

import "syscall"

// tied makes the kernel kill a process when the process that started it ends.
func tied() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// tiedInOwnGroup is tied for a process that tests pause. When a process group with a paused member becomes
// orphaned, as when the shell that started the tests exits, the kernel sends all members SIGHUP and SIGCONT.
// Ctrl-C does not reach the new group, but it kills the tests, and so the process.
func tiedInOwnGroup() *syscall.SysProcAttr {
	attributes := tied()
	attributes.Setpgid = true
	return attributes
}
