package real

import (
	"testing"

	"lockd/test/fsyncdelay"
)

// Fsync makes the disk of one node slow: it delays each fsync and fdatasync of the node's
// processes. Create it with NewFsync, and set Node.Fsync before the node starts.
type Fsync struct{ fsyncdelay.Delayer }

// NewFsync returns an Fsync without a delay. It skips the test if the kernel cannot delay calls.
func NewFsync(tb testing.TB) *Fsync {
	tb.Helper()
	if err := fsyncdelay.Probe(); err != nil {
		tb.Skip(err)
	}
	return new(Fsync)
}
