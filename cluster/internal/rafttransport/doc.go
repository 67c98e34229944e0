// Package rafttransport stands between raft and the network, so that a slow disk does not look like a
// failure to raft, and so that raft sees no message that could crash it.
//
// send.go contains what a node sends, receive.go what arrives, and check.go what is refused. The package
// also connects raft with the failure detection of package election. cluster/DESIGN.md gives the
// reasons, and says why the transport may respond to heartbeats itself.
package rafttransport
