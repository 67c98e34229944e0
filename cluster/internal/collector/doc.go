// Package collector turns concurrent calls into batches. A call that comes alone is sent at once.
//
// A node uses it for linearizable queries, so that many share one message to the leader, one
// confirmation of its leadership and one goroutine.
package collector
