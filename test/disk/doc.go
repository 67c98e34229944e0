// Package disk tests a cluster of real processes whose disks fail: they fill up, fail to
// sync, hang, turn read-only, change bits, truncate files, or lose unsynced data in a power
// cut.
//
// A node with a bad disk must end with a message that says what to do. The other nodes must
// serve again within seconds. No acknowledged hold may be lost, and no token given twice.
// After the remedy of the message, all three nodes must have the same table.
//
// The tests need Linux, root and the tools that "make disk" installs; otherwise they
// skip. The long form runs each fault on a leader and on a follower, and more power cuts.
package disk
