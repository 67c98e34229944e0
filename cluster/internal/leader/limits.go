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
	// usualSpanBytes is more than most encoded spans of tags take.
	usualSpanBytes = 24
)
