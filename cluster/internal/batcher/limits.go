package batcher

import "time"

const (
	// MaxCommands and MaxBytes bound one log entry and one message of forwarded commands. A single
	// command may be larger than MaxBytes: the largest valid one takes about 80 KiB. An entry of the
	// costliest commands takes 50 ms of CPU time, and keepalives wait for two of them.
	MaxCommands = 500
	MaxBytes    = 64 << 10
	// One client may fill one part in batchShare of a batch if another client has sent a command within
	// contentionLasts. A command waits for two or three batches, so those of a flood must be short.
	// The part shrinks, down to a quarter, while batches take longer than slowBatch.
	batchShare      = 8
	contentionLasts = time.Second
	slowBatch       = 10 * time.Millisecond
	// MaxFramesInFlight bounds the batches that a follower has sent and that have no response,
	// MaxEntriesInFlight the leader's entries that are not applied.
	MaxFramesInFlight  = 3
	MaxEntriesInFlight = 1
	// minLeaderCallers and minFollowerCallers are how many callers must be missing for a batch to wait
	// for them. On a follower, one of two callers may wait for a hold whose release comes from elsewhere.
	minLeaderCallers, minFollowerCallers = 2, 4
	// maxCommitDelay bounds that wait.
	maxCommitDelay = time.Millisecond
	// MaxQueuedCommands and MaxQueuedBytes bound the queue. When it is full it must empty within the
	// longest wait, or its last commands fail.
	MaxQueuedCommands = 32_768
	MaxQueuedBytes    = 4 << 20
)
