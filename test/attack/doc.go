// Package attack lets careless and hostile clients attack clusters of real processes, and
// measures what other clients notice.
//
// Each attack comes from a client of its own address, through the HTTP API, the stream, plain
// TCP or the peer port. Meanwhile every node has two ordinary clients. One takes and gives back
// a lock of its own, again and again; the other keeps a session alive, which holds a lock.
// No session that is kept alive may expire, no node may exit or exceed its memory, and afterwards
// all nodes must start again within the same memory. The p99 of the ordinary clients is reported.
// Only the short form limits it, to 3 s.
//
// Each attack must show, from the nodes' responses or metrics, that its load reached them. One that
// makes no such check fails: see [proof].
//
// The attacks are in the table [attacks]. The short form runs a few of them on one
// cluster, and "make attack" runs each of them in full size on a cluster of its own.
// LOCKD_BINARY names another build of lockd to attack.
//
// Start reading at [attack] and [trial].
package attack
