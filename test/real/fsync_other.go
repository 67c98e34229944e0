//go:build unix && !linux

package real

import (
	"errors"
	"os/exec"
	"testing"
)

// NewFsync skips the test.
func NewFsync(tb testing.TB) *Fsync {
	tb.Skip("slow disks need Linux")
	return nil
}

func (f *Fsync) spawn(*exec.Cmd) (<-chan struct{}, error) { return nil, errors.ErrUnsupported }
