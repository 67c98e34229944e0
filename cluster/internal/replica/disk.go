package replica

import (
	"fmt"
	"time"

	"lockd/cluster/datadir"
)

// Space is the size and the free space of a file system, in bytes.
type Space struct {
	Total uint64 `json:"total"`
	Free  uint64 `json:"free"`
}

// Space describes the data directory's file system. It returns nil if that is unknown.
func (r *Replica) Space() *Space {
	if r.config.Storage.Stores != nil {
		return nil
	}
	total, free, ok := datadir.DiskSpace(r.config.Storage.Dir)
	if !ok {
		return nil
	}
	return &Space{Total: total, Free: free}
}

// checkSpace refuses a snapshot that would leave the log no space to go on.
func (r *Replica) checkSpace(bytes uint64) error {
	if space := r.Space(); space != nil && bytes+minFreeBytes > space.Free {
		return fmt.Errorf("the leader's snapshot has %d bytes, and %d are free in %s: make space there",
			bytes, space.Free, r.config.Storage.Dir)
	}
	return nil
}

// DiskTimes returns the time of an fsync, and how long an overdue write has been waiting.
func (r *Replica) DiskTimes() (sync, stalled time.Duration) {
	disk := r.Disk.Figures()
	if disk.IsStalled(r.env.Timing.Overdue()) {
		stalled = disk.Waiting
	}
	return disk.Sync, stalled
}
