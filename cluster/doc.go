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
// Start reading at Do in propose.go. A command goes through batcher.go, and from there
// either into the log (leader.go) or to the leader (forward.go). The answer to a request
// that has to wait comes through wait.go. members.go changes the members. transport.go
// and receive.go stand between raft and the network. DESIGN.md says why the package is built
// this way.
package cluster
