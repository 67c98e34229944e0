package process

import (
	"sync/atomic"
	"time"
)

// A SlowDisk delays each fsync and fdatasync of the processes whose Command names it. The zero
// value has no delay yet, so that a service can start at full speed.
//
// It works like Fsync in test/real, which belongs to another module: a seccomp filter hands the two
// calls to this process, and all other calls run at full speed. It needs Linux 5.19.
type SlowDisk struct{ delay atomic.Int64 }

// NewSlowDisk returns nil, which stands for the real disk, if delay is zero. Otherwise it returns a
// SlowDisk and a function that turns the delay on.
func NewSlowDisk(delay time.Duration) (disk *SlowDisk, slowDown func()) {
	if delay == 0 {
		return nil, func() {}
	}
	disk = new(SlowDisk)
	return disk, func() { disk.delay.Store(int64(delay)) }
}
