// Package collector turns concurrent calls into batches. A call that comes alone is sent at once.
//
// A node uses it for linearizable queries, so that many share one message to the leader, one
// confirmation of its leadership and one goroutine. With 64 clients, that saves a third of the CPU time of a
// query over HTTP, and half over a stream (W4 of package bench).
package collector
