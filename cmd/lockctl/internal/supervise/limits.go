package supervise

import "time"

const (
	// DefaultKillAfter is the usual Policy.KillAfter.
	DefaultKillAfter = 5 * time.Second
	// MaxKillAfter is the longest Policy.KillAfter.
	MaxKillAfter = 365 * 24 * time.Hour
	// heartbeatInterval is how often the parent tells the supervisor the deadline.
	heartbeatInterval = 250 * time.Millisecond
	// wakeInterval is how late the supervisor notices that a suspended machine has
	// woken: timers do not count the time in suspend.
	wakeInterval = time.Second
	// orderDelay is how long the supervisor waits for an order that moves the
	// deadline after the deadline is over. After a suspension, such an order may
	// still have to be read.
	orderDelay = 50 * time.Millisecond
	// broadcastDelay is how much later than the first of the two processes the second
	// may get a signal that was sent to all processes of a service.
	broadcastDelay = 100 * time.Millisecond
	// groupDelay is how far apart the witness and this program may report a signal to the process group.
	groupDelay = time.Second
	// settleTime is how long a busy process may take to become a daemon after the command has failed.
	settleTime = time.Second
	// drainTime is how long the reader of a pipe may take to exit after the workers of a failed command.
	drainTime = 3 * time.Second
	// noticeDelay is how long the workers of a successful command may take before they are named.
	noticeDelay = time.Second
	// callerInterval is how often a Caller is checked.
	callerInterval = 200 * time.Millisecond
	// killTimeout is how long processes may take to end after SIGKILL, such as one in
	// the middle of a write to a dead file server.
	killTimeout = 5 * time.Second
	// minKillRounds is how often SIGKILL is sent before a process counts as a survivor. killTimeout
	// alone may have passed while the supervisor itself did not run.
	minKillRounds = 20
	// roundsBeforeSearch is how often SIGKILL is sent before the pids are searched for a hidden process.
	roundsBeforeSearch = 8
	// minPause and maxPause bound the pause between two looks at the process tree.
	minPause = 2 * time.Millisecond
	maxPause = 50 * time.Millisecond
	// maxQueuedStatuses is how many children can be reaped while the supervisor is busy.
	maxQueuedStatuses = 1024
	// maxOrphanExits is how many exits of orphans are remembered before those without a session are dropped.
	maxOrphanExits = 1024
	// maxNames is how many processes a message names.
	maxNames = 10
)
