// Package replica runs this node's copy of the log and of the lock table: it opens the stores, starts
// raft on them, takes snapshots, runs queries against the table, and knows how old the table may be.
//
// The other parts of a node reach raft, the stores and the FSM only through a Replica. It does not
// decide what goes into the log, and does not make a read linearizable: package leader does both.
//
// Start reading at Replica.Start. commit.go appends entries, and leading.go has the rest of what a leader
// needs. following.go says who leads, reads.go runs queries, and alive.go finds out whether raft hangs.
package replica
