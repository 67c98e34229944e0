package replica

import "time"

const (
	// logCacheEntries is the number of log entries that are cached in memory, for followers that are up
	// to date. Raft keeps the results of an entry with it, up to 2 MB.
	logCacheEntries = 8
	// minFreeBytes is the space that a leader's snapshot must leave on the disk.
	minFreeBytes = 64 << 20
	// SnapshotAge is the longest time between two snapshots, unless nothing has changed.
	SnapshotAge = 24 * time.Hour
	// MinTrailingLogs is the least value of Config.TrailingLogs that takes effect.
	MinTrailingLogs = 2
	// rareSnapshots practically disables raft's own snapshot timer; see takeSnapshots.
	rareSnapshots = 365 * 24 * time.Hour
)
