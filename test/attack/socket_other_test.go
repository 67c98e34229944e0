//go:build !linux

package attack

import "syscall"

func spareTheKernel(_, _ string, _ syscall.RawConn) error { return nil }
