//go:build unix && !linux

package real

import "syscall"

func tied() *syscall.SysProcAttr { return nil }

// tiedInOwnGroup leaves the process in the group of the tests. Without Pdeathsig, Ctrl-C would not stop it otherwise.
func tiedInOwnGroup() *syscall.SysProcAttr { return nil }
