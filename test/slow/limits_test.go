package slow

import "time"

// The clients.
const (
	defaultClients = 6
	// callTimeout is longer than a node lets a command wait.
	callTimeout = 30 * time.Second
	// A client waits for retryPause after a failure. In the short form it waits for shortThink after
	// every call, because the rows share the processors.
	retryPause = 10 * time.Millisecond
	shortThink = 50 * time.Millisecond
	// sessionTTL is the default of lockctl run.
	sessionTTL     = 15 * time.Second
	keepaliveEvery = 250 * time.Millisecond
	// While disks are slow or stand still, no more than keepaliveGap passes between two keepalives.
	keepaliveGap = 1500 * time.Millisecond
	// statusTimeout is for questions to etcd about its leader.
	statusTimeout = 3 * time.Second
	// shownFailures is how many kinds of failures a row lists.
	shownFailures = 5
)

// The faults.
const (
	warmUp      = time.Second
	fullLength  = 12 * time.Second
	shortLength = 6 * time.Second
	// A fault that repeats does so every faultEvery.
	faultEvery = 2 * time.Second
	pauseTime  = 700 * time.Millisecond
	// A far node has an fsync of farFsync and a round trip of farRoundTrip.
	farFsync     = 500 * time.Millisecond
	farRoundTrip = 300 * time.Millisecond
	// droppedAfter is the number of log entries after which a node with snapshotArgs has dropped the
	// first one: those in its cache, and those between two snapshots.
	droppedAfter = 512 + 200 + 32
)

// A row asks the nodes every pollEvery whether they have recovered. It gives up after patience, or
// after farPatience if the nodes are far.
const (
	pollEvery   = 50 * time.Millisecond
	patience    = 20 * time.Second
	farPatience = 2 * time.Minute
)
