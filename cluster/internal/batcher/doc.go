// Package batcher queues a node's commands, hands them out in batches, and brings each command its
// Result. Clients take turns, and the commands of one client keep their order.
//
// A Proposal gets one Result: from the leader's response or, if that is lost, from this node's own log
// (tracker.go). If the request is queued, a Registry later gets its final Result (registry.go).
//
// The package sends nothing and does not know who leads: package proposer takes each Batch to the log
// or to the leader. Start reading at Batcher.Put and Batcher.Next.
package batcher
