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
	// longestReplay is the time for applying entries that counts as Config.SnapshotBytes.
	longestReplay = 10 * time.Second
	// While a member catches up, the leader lets its log grow to these multiples of Config.SnapshotEntries and
	// Config.SnapshotBytes. The member would otherwise need the next snapshot when it has installed one.
	patientEntries, patientBytes = 32, 4
	// MinTrailingLogs is the least value of Config.TrailingLogs that takes effect.
	MinTrailingLogs = 2
	// rareSnapshots practically disables raft's own snapshot timer; see takeSnapshots.
	rareSnapshots = 365 * 24 * time.Hour

	// MaxReads bounds the queries of one message to the leader. The message, and its response, end with the
	// query or the answer that reaches MaxReadBytes.
	MaxReads     = 128
	MaxReadBytes = 128 << 10
	// maxReadTime is after how long the leader begins no more query of a message, so that costly queries do
	// not hold back the answers to cheap ones.
	maxReadTime = 10 * time.Millisecond
)
