// Package replica runs this node's copy of the log and of the lock table: it opens the stores, starts
// raft on them, and takes snapshots.
//
// It knows nothing of requests, and does not decide what goes into the log. The other parts of a node
// are built on it. Start reading at Replica.Start; commit.go appends entries.
package replica
