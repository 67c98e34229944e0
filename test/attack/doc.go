// Package attack lets careless and hostile clients attack clusters of real processes, and
// measures what other clients notice.
//
// Each attack comes from a client of its own address, through the HTTP API, the stream, plain
// TCP or the peer port. Meanwhile every node has two ordinary clients. One takes and gives back
// a lock of its own, again and again; the other keeps a session alive, which holds a lock.
// Ordinary clients must hardly notice an attack. No session that is kept alive may end and no
// node may end, and afterwards all nodes must start again within the same memory.
//
// The attacks are in the table [attacks]. The short form runs a few of them on one
// cluster, and "make attack" runs each of them in full size on a cluster of its own.
// LOCKD_BINARY names another build of lockd to attack.
//
// Start reading at [attack] and [trial].
package attack
