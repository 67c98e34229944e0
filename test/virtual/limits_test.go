package virtual

import "time"

const (
	// usualLeast and usualMost bound the delay of a message.
	usualLeast, usualMost = 100 * time.Microsecond, 2 * time.Millisecond
	// rpcLimit bounds one message of raft with its answer, and dialLimit the opening of
	// a connection. Nodes notice after silenceNoticed that a connection is cut. A snapshot
	// that has arrived has snapshotLimit.
	rpcLimit       = 2 * time.Second
	snapshotLimit  = time.Minute
	dialLimit      = 500 * time.Millisecond
	silenceNoticed = time.Second
	// retransmit is the delay that a lost packet causes.
	retransmit = 200 * time.Millisecond

	// longestStall bounds the time for which disks stand still. A node exits after stuckWrite, which
	// is shorter than by default, to leave time for other faults.
	longestStall = 40 * time.Second
	stuckWrite   = 50 * time.Second
	// busyLoop is how long a fault keeps raft's main loop busy: longer than an election takes.
	busyLoop = 2700 * time.Millisecond

	// Snapshots are frequent and the log behind them is short, so that a node that was
	// away needs a snapshot. The log must be longer than one message of raft (64
	// entries): otherwise raft would send a follower a snapshot older than its own.
	snapshotEntries = 100
	trailingLogs    = 80
	snapshotsKept   = 2

	// requestLimit is how long a client waits for an answer, in addition to its poll.
	// patience is how long it repeats a request.
	requestLimit = 5 * time.Second
	patience     = 30 * time.Second
	// The upper bounds of random durations in the clients.
	thinkMS  = 1500
	waitMS   = 8000
	pollMS   = 15_000
	holdMS   = 2000
	windowMS = 3000

	// monitorInterval is the time between two looks at the tables.
	monitorInterval = 100 * time.Millisecond
	// hashesKept bounds the indices whose hashes are compared.
	hashesKept = 4096
	// releasedKept is how long the checker remembers a released hold.
	releasedKept = 20 * time.Second
	// shutdownLimit bounds the end of a process.
	shutdownLimit = 2 * time.Minute
	// traceLines is the number of lines in the report of a violation.
	traceLines = 200
)

// sessionTTLs, keys and refs are few, so that clients meet.
var (
	sessionTTLs = []time.Duration{time.Second, 2 * time.Second, 4 * time.Second}
	keys        = []name{{"deploy", 1}, {"build", 1}, {"crawl", 3}}
	refs        = []string{"prod", "prod/api", "prod/api/eu", "prod/web", "test"}
)

const (
	// runLength is one seed's virtual time.
	runLength = 15 * time.Minute
	// leastPartitions is the least number of partitions in a run.
	leastPartitions = 20
	// workers is the number of clients that have sessions.
	workers = 5
)

// scales are the timing multipliers of the runs, in turn.
var scales = []int{1, 2, 2, 2}
