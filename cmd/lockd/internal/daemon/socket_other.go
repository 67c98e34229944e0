//go:build !linux

package daemon

import "syscall"

// limitUnacknowledged does nothing: other systems give a connection up after minutes.
func limitUnacknowledged(_, _ string, _ syscall.RawConn) error { return nil }
