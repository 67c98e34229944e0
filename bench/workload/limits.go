package workload

import "time"

const (
	// sessionTTL is the TTL of sessions that must not end during a workload.
	sessionTTL = 60 * time.Second
	// maxDials is the number of clients that are connected or closed at a time.
	maxDials = 64
	// sharedHistograms is the number of histograms that the clients of a setting share.
	sharedHistograms = 8
	// settleTime is a pause between two phases, memorySettleTime a pause before memory is read, and
	// garbageTime one after load, in which the server can collect garbage.
	settleTime       = 500 * time.Millisecond
	memorySettleTime = 3 * time.Second
	garbageTime      = 15 * time.Second
	// recoveryTimeout limits the time until all clients acquire again after a node was killed.
	recoveryTimeout = 30 * time.Second
	// watchedHolds is the number of locks that are held while the leader is killed.
	watchedHolds = 100
	// holders is the number of clients that acquire the locks of W5, and fillers of W9.
	holders = 64
	fillers = 1024
	// cyclers is the number of clients that measure the cost of a cycle in W9.
	cyclers = 64
	// lightClients is the number of clients that measure latency while snapshots are written.
	lightClients = 4
	// snapshotTimeout limits the wait for a snapshot of each node. The measurement continues for
	// afterSnapshots, which is about the interval of lockd's garbage collections.
	snapshotTimeout = 90 * time.Second
	afterSnapshots  = 10 * time.Second
	// snapshotPoll is how often the nodes are asked for snapshots. truncationTime after a snapshot
	// counts as part of it, because the node then truncates its log.
	snapshotPoll   = 10 * time.Millisecond
	truncationTime = time.Second
	closeTimeout   = 30 * time.Second

	// mediumTable is the smaller table of W10, and treeSize the number of its references in one tree.
	mediumTable = 100_000
	treeSize    = 1000
	// readers is the number of clients that query in W10, and pageReaders of them ask for overviews.
	// Each query first runs idleQueries times alone.
	readers     = 9
	pageReaders = 3
	idleQueries = 5
	// outrunTimeout limits the time for which W11 pauses a follower.
	outrunTimeout = 5 * time.Minute

	// warmUpCallers is the number of callers in the first half of Program.WarmUp. The callers of
	// each setting first run for connectTime, in which they open their connections.
	warmUpCallers = 64
	connectTime   = 200 * time.Millisecond

	// clientsPerPart is the number of a fleet's clients in one process. While they start, their counts
	// are read every joinPoll.
	clientsPerPart = 2000
	joinPoll       = time.Second
	// The cycling client of a fleet waits for cyclePause after each cycle, so that it adds little load.
	cyclePause = 50 * time.Millisecond
	// lossNoticeTime is how long a client may take to notice that its lease has expired. etcd's client
	// checks once a second.
	lossNoticeTime = 3 * time.Second

	// minRuns is the least number of runs of a program whose median time is reported.
	minRuns = 5
	// programTimeout limits a run of a program, and each wait while its log entries are counted.
	programTimeout = 30 * time.Second
	// idleTime without a new log entry means that a cluster is idle.
	idleTime = 200 * time.Millisecond
)
