package env

import "time"

// Timing contains the durations that the node's behaviour depends on.
type Timing struct {
	// Heartbeat is how long a follower waits for a silent leader before it stands for
	// election. Election is how long a candidate waits for votes, plus a random time of up to
	// as much again. It waits longer while its voters write, and after failed elections.
	Heartbeat, Election time.Duration
	// Lease is how long a leader keeps leading without contact with a quorum.
	Lease time.Duration
	// Commit is how long an idle leader takes to tell its followers the commit index.
	Commit time.Duration
	// LeaderWait is how long a request waits for a leader while no election is under way.
	LeaderWait time.Duration
	// RetryPause is the pause between two attempts of a request. A change of leader
	// cuts it short.
	RetryPause time.Duration
	// Answer is how long one attempt waits for the leader's response at least. It waits longer
	// while a leader is in contact, whose disks may be slow, but eight times as long at most.
	Answer time.Duration
	// Resend is how long a command with a sequence number is repeated.
	Resend time.Duration
	// Tick is the longest time between two looks of the leader at running timers. If more
	// than Stall has passed instead, the process was paused, and that time does not
	// count.
	Tick, Stall time.Duration
	// StuckWrite is how long a write to disk may take before the node exits.
	StuckWrite time.Duration
	// SnapshotCheck is the time between two checks whether a snapshot is due. The node
	// adds a random time of up to as much again.
	SnapshotCheck time.Duration
}

// longestWaitAnswers is the longest wait of a request, in units of Timing.Answer. A new file of the
// log takes about ten fsyncs.
const longestWaitAnswers = 8

// LongestWait bounds the wait of a request, whatever it waits for.
func (t *Timing) LongestWait() time.Duration { return longestWaitAnswers * t.Answer }

// Overdue is how late a write to disk, or a part of the log from the leader, must be before a node
// counts as unable to acknowledge entries.
func (t *Timing) Overdue() time.Duration { return 2 * t.Heartbeat }
