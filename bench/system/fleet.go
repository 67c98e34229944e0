package system

import (
	"context"
	"net"
	"time"
)

// A FleetService is a Service for many separate clients of one user. It requires TLS.
type FleetService interface {
	// NewFleetClient returns a client of all nodes that makes its own connections with dial, and
	// renews a session with the given TTL. The caller closes it.
	NewFleetClient(dial DialFunc, ttl time.Duration) (FleetClient, error)
	// ClientAddress returns the host and port at which clients reach a node.
	ClientAddress(node int) string
	// MemoryLimitMiB returns the GOMEMLIMIT of each node.
	MemoryLimitMiB() int
	// PeakResident returns the most memory that a running node has had in RAM, in bytes.
	PeakResident(node int) (int64, error)
}

// A DialFunc makes a connection, like net.Dialer.DialContext.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// A FleetClient uses the service's own Go library to hold one lock at a time. It is not safe for
// concurrent use. Call Lost and Unlock only after Lock has succeeded.
type FleetClient interface {
	// Lock opens the session if necessary, and waits for the lock.
	Lock(ctx context.Context, lock string) error
	// Lost reports whether the library has told its user that the lock is lost.
	Lost() bool
	Unlock(ctx context.Context) error
	Close(ctx context.Context) error
}
