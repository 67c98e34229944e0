package stream

import (
	"time"

	"lockd/api"
)

// The limits of one stream. Those that clients must know are in package api.
const (
	// writeTimeout limits the writing of one message. The server cuts off a slower
	// reader.
	writeTimeout = 10 * time.Second
	// maxMessageBytes is the size at which the server finishes a message of responses and
	// begins another.
	maxMessageBytes = 256 << 10
	// smallMessageBytes is the size from which a client's message needs a permit of Limits.LargeMessages.
	smallMessageBytes = 4 << 10
	// responseBytes is about what a response occupies until it is sent.
	responseBytes = 512
	// startBatch is how many queries of one message the node starts before it lets other goroutines run.
	// Without it, other clients wait three times as long under `make attack ATTACK=bodiless-reads`.
	startBatch = 32
	// maxUnsent is how many entries may wait to be written to one stream before the node leaves
	// out reports of losses. Responses have limits of their own: MaxStreamInFlight and
	// MaxStreamWaiting.
	maxUnsent = 2 * api.MaxStreamInFlight
	// maxCloseReasonBytes limits the reason in a close frame (RFC 6455, section 5.5).
	maxCloseReasonBytes = 123
	// A keepalive waits for the next keepaliveTick if its stream has sent none for calmTime.
	keepaliveTick = 50 * time.Millisecond
	calmTime      = 750 * time.Millisecond
	// maxWatched limits the sessions whose losses one stream reports.
	maxWatched = 4096
)
