// Package router gets a request to the leader, whichever node that is, and repeats it while there is hope
// for one.
//
// Each kind of request is an Op in ops.go. Op.Ask calls the leader's method directly if this node leads,
// and otherwise sends the request to the leader, which calls the same method. Only commands for the lock
// table take another way, because they go in batches (package proposer). Concurrent queries share a
// message (queries.go, collector.go), and so do the keepalives of a follower (keepalive.go). Start
// reading at Op.Ask.
package router
