package system

import (
	"context"
	"time"
)

// A JobService is a Service for programs that start, take one lock and exit. It requires TLS and a
// user, as an installed cluster does.
type JobService interface {
	// Job returns the command line with which the service's own tool runs command under a lock.
	Job(lock string, command ...string) []string
	// Environment returns the variables that give a client its addresses and credentials.
	Environment() []string
	// CommitIndex returns the Raft index of the last entry that a node knows to be committed.
	CommitIndex(ctx context.Context, node int) (uint64, error)
	// FsyncDelay returns the time that is added to each fsync of the nodes.
	FsyncDelay() time.Duration
}
