package process

import "time"

const (
	// stopTimeout is the time between SIGTERM and SIGKILL. A leader of lockd may take 20 s to stop.
	stopTimeout = 30 * time.Second
	// readyTimeout limits the start of a group and the wait for a leader. Each process is asked
	// every readyPoll.
	readyTimeout = 60 * time.Second
	readyPoll    = 10 * time.Millisecond
	// LastLines returns at most lastLines lines and maxLastBytes bytes.
	lastLines    = 20
	maxLastBytes = 8 << 10

	// Servers use ports below those that the kernel assigns to outgoing connections. Otherwise such a
	// connection could take the port of a server that is down.
	lowestPort  = 20_000
	highestPort = 32_000
	portTries   = 200
)
