package cluster

import (
	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/events"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/proposer"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"
)

// The limits of a node. The package that enforces each gives the reason for its value. A quarter of the
// limits on queues and on confirmations is reserved for keepalives and for commands that do not let the
// lock table grow.
const (
	// MaxMemberIDBytes bounds a member's id.
	MaxMemberIDBytes = env.MaxIDBytes

	// MaxBatchCommands and MaxBatchBytes bound one log entry and one message of forwarded commands.
	MaxBatchCommands = batcher.MaxCommands
	MaxBatchBytes    = batcher.MaxBytes
	// MaxFramesInFlight bounds the batches that a follower has sent and that have no response,
	// MaxEntriesInFlight the leader's entries that are not applied.
	MaxFramesInFlight  = batcher.MaxFramesInFlight
	MaxEntriesInFlight = batcher.MaxEntriesInFlight
	// MaxQueuedCommands and MaxQueuedBytes bound the queue of commands.
	MaxQueuedCommands = batcher.MaxQueuedCommands
	MaxQueuedBytes    = batcher.MaxQueuedBytes

	// MaxWaiting bounds the queued requests whose late replies a node waits for.
	MaxWaiting = proposer.MaxWaiting
	// MaxResumes bounds the requests that are resumed at the same time after the loss of a leader.
	MaxResumes = proposer.MaxResumes

	// MaxConfirmations bounds the reads and keepalives that wait until leadership is confirmed.
	MaxConfirmations = leader.MaxConfirmations
	// MaxKeepaliveIDs bounds the sessions of one keepalive, and MaxQueuedKeepaliveIDs those whose
	// keepalives wait on a follower.
	MaxKeepaliveIDs       = router.MaxKeepaliveIDs
	MaxQueuedKeepaliveIDs = router.MaxQueuedKeepaliveIDs
	// MaxServed bounds the requests of other nodes that are served at the same time.
	MaxServed = rpc.MaxServed

	// MaxExpired bounds the timers that one log entry expires, and MaxTimersAsked those of one response
	// to the next leader.
	MaxExpired     = leader.MaxExpired
	MaxTimersAsked = leader.MaxTimersAsked

	// EventsKept is the number of events that a node keeps, and EventBytesKept limits the size of their
	// texts. MaxEventsRead bounds the events that one Subscription.Next returns.
	EventsKept     = events.Kept
	EventBytesKept = events.BytesKept
	MaxEventsRead  = events.MaxRead
)
