package process

import (
	"time"

	"lockd/test/fsyncdelay"
)

// A SlowDisk delays each fsync and fdatasync of the processes whose Command names it. The zero
// value has no delay yet, so that a service can start at full speed. It needs Linux 5.19.
type SlowDisk struct{ delayer fsyncdelay.Delayer }

// NewSlowDisk returns nil, which stands for the real disk, if delay is zero. Otherwise it returns a
// SlowDisk and a function that turns the delay on.
func NewSlowDisk(delay time.Duration) (disk *SlowDisk, slowDown func()) {
	if delay == 0 {
		return nil, func() {}
	}
	disk = new(SlowDisk)
	return disk, func() { disk.delayer.Delay(delay) }
}
