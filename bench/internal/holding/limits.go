package holding

import "time"

// Network contains the source addresses of all clients.
const Network = "127.1.0.0/16"

const (
	// clientsPerAddress is the number of clients that share a source address.
	clientsPerAddress = 4
	// dialTimeout is that of the dialer which lockd's client has by default.
	dialTimeout = 5 * time.Second
	// joinInterval is the pause after a Group starts a client.
	joinInterval = 10 * time.Millisecond
	// childGCPercent is generous, because a child stands for many machines. Its garbage collections
	// would otherwise take CPU time from the nodes.
	childGCPercent = 400
	// childMemory bounds that generosity, so that ten children fit on one machine.
	childMemory = 900 << 20
)
