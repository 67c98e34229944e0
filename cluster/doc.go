// Package cluster replicates one lock table with Raft.
//
// Any node takes commands and answers them once they are committed. The package
// guarantees that
//
//   - a command that Do answers was applied by a quorum of voters, and a command that
//     Do fails with a not-applied error never will be;
//   - a linearizable Read sees everything that was answered, anywhere in the cluster,
//     before the Read began;
//   - a keepalive is acknowledged only after the leader confirmed with a quorum that it
//     still leads, and never once the session's expiry was proposed;
//   - a session does not expire before its TTL has passed since the last acknowledged
//     keepalive was sent, also across changes of leader.
//
// Package gate defines what a command does, and package fsm how it is encoded. The
// implementations of Link and raft.Transport carry messages to other nodes.
//
// A Node connects the packages below internal, which do most of the work: node.go lists them. Start
// reading at Do in commands.go, or at Read in read.go. DESIGN.md says why the parts are built this way.
package cluster
