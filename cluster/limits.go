package cluster

import "time"

// All limits of the package. Some have a reserved share: see openShare.
const (
	// MaxMemberIDBytes bounds a member's id.
	MaxMemberIDBytes = 64

	// MaxBatchCommands and MaxBatchBytes bound one log entry and one message of
	// forwarded commands. A single command may be larger than MaxBatchBytes: the
	// largest valid one has about 80 KiB. An entry of the costliest commands takes 50 ms of
	// CPU time, and keepalives wait for two of them.
	MaxBatchCommands = 500
	MaxBatchBytes    = 64 << 10
	// One client may fill one part in batchShare of a batch if another client has sent a command within
	// contentionLasts. A command waits for two or three batches, so those of a flood must be short.
	// The part shrinks, down to a quarter, while batches take longer than slowBatch.
	batchShare      = 8
	contentionLasts = time.Second
	slowBatch       = 10 * time.Millisecond
	// MaxFramesInFlight bounds the batches that a follower has sent and that are not
	// answered, MaxEntriesInFlight the leader's entries that are not applied.
	MaxFramesInFlight  = 3
	MaxEntriesInFlight = 1
	// minLeaderCallers and minFollowerCallers are how many callers must be missing for
	// a batch to wait for them. On a follower, one of two callers may wait for a hold
	// whose release comes from elsewhere.
	minLeaderCallers, minFollowerCallers = 2, 4
	// maxCommitDelay bounds that wait.
	maxCommitDelay = time.Millisecond
	// MaxQueuedCommands and MaxQueuedBytes bound the queue of commands. It must empty
	// within the longest wait when it is full, or its last commands fail.
	MaxQueuedCommands = 32_768
	MaxQueuedBytes    = 4 << 20
	// usualCommandBytes and usualAnswerBytes are the initial sizes of buffers. Most
	// encoded commands and answers are smaller.
	usualCommandBytes = 96
	usualAnswerBytes  = 96
	usualSpanBytes    = 24

	// MaxWaiting bounds the queued requests whose late answers a node waits for.
	MaxWaiting = 262_144
	// MaxResumes bounds the requests that are resumed at the same time after the loss
	// of a leader, and maxClientResumes those of one client.
	MaxResumes       = 512
	maxClientResumes = MaxResumes / 2

	// MaxConfirmations bounds the reads and keepalives that wait until leadership is
	// confirmed.
	MaxConfirmations = 65_536
	// MaxKeepaliveIDs bounds the sessions of one keepalive message between nodes.
	MaxKeepaliveIDs = 4096
	// MaxQueuedKeepaliveIDs bounds the sessions whose keepalives a follower has not
	// answered.
	MaxQueuedKeepaliveIDs = 262_144
	// keepaliveDelay is how long a follower collects keepalives for one message.
	keepaliveDelay = 10 * time.Millisecond
	// MaxServed bounds the requests of other nodes that are served at the same time.
	MaxServed = 16_384

	// memoryCheck is the time between two looks at this node's memory, shortageLasts how
	// long the leader believes a report that a member's memory is short.
	memoryCheck   = 250 * time.Millisecond
	shortageLasts = time.Second

	// MaxExpired bounds the timers that one log entry expires, so that it takes 1 ms, and
	// 20 ms if every session has gate.MaxAnswers answers.
	MaxExpired = 128
	// After an entry for left-over work, the leader pauses continuationPauses times as long as the entry
	// took, and maxContinuationPause at most: expiries wait meanwhile.
	continuationPauses   = 3
	maxContinuationPause = 200 * time.Millisecond
	// MaxTimersAsked bounds the timers of one answer to the next leader, which resumes them
	// in about 10 ms.
	MaxTimersAsked = 16_384

	// EventsKept is the number of events that a node keeps, and EventBytesKept limits the size
	// of their texts.
	EventsKept     = 65_536
	EventBytesKept = 16 << 20
	// MaxEventsRead bounds the events that one Next returns. Each open stream of events may
	// hold that many while its client is slow.
	MaxEventsRead = 64

	// logCacheEntries is the number of log entries that are cached in memory, for followers
	// that are up to date. Raft keeps the results of an entry with it, up to 2 MB.
	logCacheEntries = 8
	// maxAppendEntries bounds the entries that raft puts into one message to a follower. The
	// transport adds more, up to maxSentEntries and maxSentBytes.
	maxAppendEntries = 64
	maxSentEntries   = 8192
	maxSentBytes     = 4 << 20
	// maxFences bounds the processes whose fences a leader remembers.
	maxFences = 1024
	// longestWaitAnswers is the longest wait of a request, in units of Timing.Answer. A new file of
	// the log takes about ten fsyncs.
	longestWaitAnswers = 8
	// maxTermLead bounds how far a term of another node may be ahead of this node's.
	maxTermLead = 1 << 32
	// minFreeBytes is the space that a leader's snapshot must leave on the disk.
	minFreeBytes = 64 << 20
	// refusalsLogged is the least time between two log lines about refused messages.
	refusalsLogged = time.Second
	// snapshotAge is the longest time between two snapshots, unless nothing has changed.
	snapshotAge = 24 * time.Hour
	// minTrailingLogs is the least value of TrailingLogs.
	minTrailingLogs = 2
	// rareSnapshots practically disables raft's own snapshot timer; see takeSnapshots.
	rareSnapshots = 365 * 24 * time.Hour

	// compareEvery is the time between two comparisons of the lock tables. They compare the table
	// as it was compareDelay before, so that all members have it.
	compareEvery = time.Second
	compareDelay = 250 * time.Millisecond
	// joinPause is the time between two attempts of a newcomer to join.
	joinPause = 200 * time.Millisecond
	// minTermTime is how long a leader serves before it transfers leadership on request.
	minTermTime = time.Second
	// maxTransferTime bounds how long a node that shuts down tries to transfer its
	// leadership.
	maxTransferTime = 3 * time.Second
	// statusWait is how long Status waits for the other members.
	statusWait = 300 * time.Millisecond
	// statusRoundTrips is how many round trips to the farthest member it waits besides.
	statusRoundTrips = 2

	// healthCheck is the time between two checks of this node's own health. A node that has failed
	// silentAfterChecks in a row sends and answers no heartbeats, and after hungAfterChecks it needs a restart.
	healthCheck                        = time.Second
	silentAfterChecks, hungAfterChecks = 2, 5
	// slowSync and longRoundTrip are the figures from which the log names a disk or a link, once in
	// slownessLogged.
	slowSync, longRoundTrip = 100 * time.Millisecond, 100 * time.Millisecond
	slownessLogged          = time.Minute
	// A leader hands over when its disk has been slow for handOverAfter, if the disks of a majority
	// without it are handOverFactor times as fast.
	handOverAfter  = 1500 * time.Millisecond
	handOverFactor = 3
)

// restingMembersCheck is the time between two looks of the leader at members that all vote and follow.
const restingMembersCheck = time.Second
