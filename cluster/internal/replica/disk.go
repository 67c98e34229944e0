package replica

import (
	"fmt"
	"time"

	"lockd/cluster/datadir"
	"lockd/cluster/internal/env"
	"lockd/cluster/raftstore"
)

// probeKey is the key in the stable store that a member writes to measure its disk.
const probeKey = "disk probe"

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
	disk := r.disk.Figures()
	if disk.IsStalled(r.env.Timing.Overdue()) {
		stalled = disk.Waiting
	}
	return disk.Sync, stalled
}

// Disk returns the present figures of the disk.
func (r *Replica) Disk() env.DiskFigures { return r.disk.Figures() }

// WatchWrite runs a write to the data directory that makes that many fsyncs, and counts it in Disk.
func (r *Replica) WatchWrite(fsyncs int, write func() error) error {
	return r.disk.Watch(fsyncs, write)
}

// ProbeDisk makes a write, and returns ErrOverloaded unless an fsync takes less than limit. It does not
// add to the work of a disk that is known to be too slow.
func (r *Replica) ProbeDisk(limit time.Duration) error {
	if disk := r.Disk(); max(disk.Sync, disk.Waiting) > limit {
		return env.ErrOverloaded
	}
	if r.TryDisk() > min(raftstore.VoteSyncs*limit, r.env.Timing.Answer) {
		return env.ErrOverloaded
	}
	return nil
}

// TryDisk makes a write, and returns how long that took. A failed write is fatal.
func (r *Replica) TryDisk() time.Duration {
	began := time.Now()
	_ = r.Store(probeKey, nil)
	return time.Since(began)
}

// Store writes a value to this node's stable store. Config.Opened can read it at the next start.
func (r *Replica) Store(key string, value []byte) error {
	return r.stores.Stable.Set([]byte(key), value)
}
