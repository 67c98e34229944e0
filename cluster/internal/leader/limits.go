package leader

import "time"

const (
	// MaxConfirmations bounds the reads and keepalives that wait until leadership is confirmed.
	MaxConfirmations = 65_536
	// ShortageLasts is how long the leader believes a report that a member's memory is short.
	ShortageLasts = time.Second
	// maxFences bounds the processes whose fences a leader remembers.
	maxFences = 1024
	// minTermTime is how long a leader serves before it transfers leadership on request.
	minTermTime = time.Second
	// MaxTransferTime bounds how long a node that must not go on leading tries to transfer its leadership.
	MaxTransferTime = 3 * time.Second
	// A leader hands over when its disk has been slow for handOverAfter, if the disks of a majority
	// without it are handOverFactor times as fast.
	handOverAfter  = 1500 * time.Millisecond
	handOverFactor = 3
	// One that is elected again before any successor first leads for minTermSyncs of its fsyncs, so that
	// commands succeed even if each successor fails.
	minTermSyncs = 8
	// restingCheck is the time between two looks at members that all vote and follow.
	restingCheck = time.Second

	// The leader compares the voters' clocks every clockCheck, or every restingClockCheck while its own clock and
	// the median are within clockTolerance of the cluster's.
	clockCheck        = time.Second
	restingClockCheck = 10 * time.Second
	clockTolerance    = 2 * time.Second
	// Until the voters have agreed with a newly started clock for timeSyncWait, a step counts as its correction.
	timeSyncWait = 15 * time.Minute

	// MaxExpired bounds the timers that one log entry expires, so that it takes 1 ms, and 20 ms if every
	// session has gate.MaxAnswers answers.
	MaxExpired = 128
	// After an entry for left-over work, the leader pauses continuationPauses times as long as the entry
	// took, and maxContinuationPause at most: expiries wait meanwhile.
	continuationPauses   = 3
	maxContinuationPause = 200 * time.Millisecond
	// MaxTimersAsked bounds the timers of one response to the next leader, which resumes them in
	// about 10 ms.
	MaxTimersAsked = 16_384

	// usualSpanBytes is more than most encoded spans of tags take.
	usualSpanBytes = 24
)

// tokenCheck is the longest wait for the expiry of an API token. The cluster's clock may be set meanwhile.
const tokenCheck = time.Minute
