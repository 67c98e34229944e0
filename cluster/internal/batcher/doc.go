// Package batcher queues a node's commands and sends them in batches. Clients take turns, and the
// commands of one client keep their order.
//
// The package does not know where batches go: a Route leads into the log or to the leader. Start
// reading at Batcher.Put.
package batcher
