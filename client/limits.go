package client

import "time"

// The limits and timeouts of the package.
const (
	// DefaultTTL is the TTL of sessions unless Config.TTL or the TTL option sets
	// another.
	DefaultTTL = time.Minute
	// electionTTL takes its place in Campaign, where nobody leads until the lock of a dead leader has expired.
	electionTTL = 15 * time.Second
	// maxPace bounds session.pace, so that a longer TTL makes nothing slower but the expiry.
	maxPace = 15 * time.Second
	// minTTL and maxTTL are those of the server.
	minTTL = time.Second
	maxTTL = 24 * time.Hour
	// So are these.
	maxLimit     = 10_000
	maxMinHold   = 24 * time.Hour
	maxLockDelay = time.Minute
	// maxStopping is how long the cluster waits for the holder of a broken lock (rule 33).
	maxStopping = 10 * time.Second
	// minMargin and maxMargin bound the default of Config.Margin.
	minMargin = 100 * time.Millisecond
	maxMargin = 2 * time.Second
	// minLeaseTick and maxLeaseTick bound how often the clock is checked for the end
	// of a lease. A timer alone would stop while the machine is suspended.
	minLeaseTick = 10 * time.Millisecond
	maxLeaseTick = 250 * time.Millisecond

	// A race starts its next runner after dialTime if the last one has no connection yet, after firstTimeout if that
	// was open already, and after handshakeTime if it is new. dialTime and handshakeTime double.
	dialTime      = 750 * time.Millisecond
	handshakeTime = 4500 * time.Millisecond
	// maxHandshakeTime ends that doubling, so that a holder learns of a break within maxStopping after an outage.
	maxHandshakeTime = 2 * handshakeTime
	// maxRunners bounds the connections of a race. The oldest is then about a minute old, or its lease is running out.
	maxRunners = 8
	// The time left is divided by handshakeParts for the longest wait for a runner with a connection, and by pauseParts
	// for any other wait. minRaceWait bounds race.minWait from below.
	handshakeParts = 2
	pauseParts     = 6
	minRaceWait    = 250 * time.Millisecond
	// resumeTime bounds one race of a waiting acquire. With a poll of hurryTime or less, it has no time for a race.
	resumeTime = time.Minute
	hurryTime  = 3 * time.Second

	// lockPoll is how long a node may hold back its answer to a waiting request.
	lockPoll = 10 * time.Second
	// maxWait is the longest wait that the server accepts.
	maxWait = 366 * 24 * time.Hour
	// overdueTime is how long after the end of its wait a request may stay queued before the client withdraws it.
	overdueTime = 2 * time.Second
	// outageTime is how long after the end of its wait an acquire lasts while no node serves. It is longer
	// than it takes to leave a silent leader. Meanwhile the client checks in each servingPause.
	outageTime   = 4 * time.Second
	servingPause = time.Second
	// reportAhead is how long before its caller's deadline a waiting acquire learns that it is queued.
	reportAhead = time.Second

	// maxConnectedClients is how many clients of a process stay connected without locks when new ones come.
	maxConnectedClients = 16

	// campaignPause is waited before a candidate campaigns again.
	campaignPause = 250 * time.Millisecond
	// closeWait is how long Close waits for WithLock and Campaign.
	closeWait = 2 * time.Second
	// closingBatch is how many sessions a closed client closes at the same time, and how many releases it sends in each.
	closingBatch = 32
	// observePoll is how often an observer reads without an event, because its node may be cut off.
	observePoll = 3 * time.Second

	// requestTimeout bounds one attempt at one node, in addition to the poll. For a command, it
	// counts from the node's last sign of life, up to wire.CommandTimeout.
	requestTimeout = 5 * time.Second
	// firstTimeout is used instead for the first attempt of a call at each node, so
	// that a node that hangs costs little. Later attempts give a slow node time.
	firstTimeout = 2500 * time.Millisecond
	// probeInterval is how long a node has to show that it is alive before the client
	// asks another one, too.
	probeInterval = 200 * time.Millisecond
	// decisionTimeout is added for a command that cannot be repeated: a node may need
	// that long to learn its outcome.
	decisionTimeout = 15 * time.Second
	// A client that sends busyRequests within busyWindow is busy for busyTime.
	busyRequests = 32
	busyWindow   = 4 * time.Second
	busyTime     = 10 * time.Second
	// A client is also busy after slowRequests in a row that each take more than slowTime, with less than
	// slowPause between them. One lock takes up to five requests.
	slowRequests = 7
	slowTime     = 100 * time.Millisecond
	slowPause    = 400 * time.Millisecond
	// aliveTime is how long after an answer a node is considered alive. It is longer than the
	// longest pause between two keepalives.
	aliveTime = 6 * time.Second
	// minAvoidance is how long a node that has failed is not asked while another one is
	// well. It doubles with each failure in a row, up to maxAvoidance. It outlasts the first
	// attempts at two other nodes, or a call would take turns among nodes that are cut off.
	minAvoidance = 2*firstTimeout + time.Second
	maxAvoidance = time.Minute
	// minBackoff doubles with each failure in a row, up to maxBackoff.
	minBackoff = 25 * time.Millisecond
	maxBackoff = 2 * time.Second
	// A call without a deadline logs after warnAfter that no node serves, and again every warnEvery.
	warnAfter = 5 * time.Second
	warnEvery = time.Minute
	// resumePause is waited before an acquire is resumed that a node has answered with
	// 202 at once, as a node does that shuts down.
	resumePause = 100 * time.Millisecond

	// rereadEvery is the shortest time between two reads of the CA and the addresses from their files.
	rereadEvery = time.Second

	// learnEvery is the shortest time between two questions for the voters. learnDelay is waited before
	// each, so that a program that makes one call does not ask at all.
	learnEvery = 4 * time.Second
	learnDelay = 50 * time.Millisecond
	// prefetchEvery is the shortest time between two checks for names that are due for a lookup.
	prefetchEvery = 4 * time.Second
	// learnTimeout bounds that question, and proxyTimeout the one that finds out whether an address is a proxy.
	learnTimeout = 2500 * time.Millisecond
	proxyTimeout = time.Second
	// maxLearned bounds the addresses that the client learns. A cluster has five voters at most, and
	// one more while it replaces one.
	maxLearned = 8

	// eventSilence is how long an event stream may be silent.
	eventSilence = 30 * time.Second
	// maxEventBytes bounds one line of an event stream.
	maxEventBytes = 1 << 20

	// DefaultMost is how many holders, waiting requests or holds a read returns, unless the
	// option Most says otherwise.
	DefaultMost = 10_000
	// windowSize is the capacity of a window. The cluster keeps 1024 responses for a session.
	windowSize = 900
	// maxDone bounds how many seqs one command reports as done.
	maxDone = 1000
	// maxNameBytes bounds the name and the host of a client.
	maxNameBytes = 256
	// maxRunPrefix bounds the part of the client's name in generated run ids.
	maxRunPrefix = 64
)
