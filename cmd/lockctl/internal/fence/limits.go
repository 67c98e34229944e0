package fence

import "time"

const (
	// MaxToken is the highest token that a cluster grants.
	MaxToken = 1<<53 - 1
	// MaxSlot is the highest slot that a cluster grants.
	MaxSlot = 9999
	// maxTokensBytes bounds the file of one name. The highest tokens of all slots take a quarter of it.
	maxTokensBytes = 1 << 20
	// pollInterval is how often a job looks for a higher token, and for the end of what it waits for.
	pollInterval = 50 * time.Millisecond
	// noticeDelay is how long a job waits for the lock of the files before it says so.
	noticeDelay = 2 * time.Second
	// reminderInterval is the longest pause before a job says again what it waits for.
	reminderInterval = 30 * time.Second
)
