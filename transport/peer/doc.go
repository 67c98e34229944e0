// Package peer connects the members of a cluster. Each member opens one peer port, which
// carries connections of raft, and links. A link is one connection per destination that
// carries many requests at a time: forwarded commands, reads, keepalives and status.
//
// Members know each other by their ids. Package addressbook knows where they are, and package
// clonecheck tells a member from a copy of it.
//
// Start reading at Listen and Peer.Send. The purposes of connections, in handshake.go, show what
// else members say to each other: greet.go exchanges their addresses, meet.go looks for copies,
// redeem.go gives the cluster's key to a newcomer, and reach.go lets it test the network before it joins.
// trial.go tests it for a member. outsiders.go notices the members of another cluster, and levels.go builds that
// are too old.
//
// # Guarantees
//
//   - Every connection speaks TLS 1.3, with certificates that come from the cluster's key
//     (package clusterkey). It is used only if the other side is the member that was called,
//     belongs to the same cluster and speaks the same protocol version. The error of a
//     refused connection says why, on both sides.
//   - A process gets requests and messages of raft only from processes that it has met, see
//     package clonecheck.
//   - The newest address that a member has announced counts, with or without a leader. A slow
//     name server delays the first connection to a host and nothing else.
//   - Send returns an error only if the request was not sent. Once Send has
//     returned nil, the request ends with a final answer, with one error, or
//     when the caller cancels it.
//   - The answers to a request arrive in the order in which they were given.
//   - A node notices within Config.PingTimeout that another one has fallen
//     silent. All its requests to that node then end with ErrConnectionLost.
//   - Peer.Stopped reports a member whose meeting has ended and whose port refuses connections.
//   - No handshake and no open connection waits for a disk, except that a newcomer waits for
//     Membership.CheckJoin and Config.AdoptAddress. The default timing allows round trips of 300 ms.
//   - Every dial, handshake, read and write has a deadline, every queue a limit.
//   - Bytes that no node sends end their connection and cost little memory, in
//     messages of raft, too.
//   - Close returns after all goroutines of the package have ended.
//
// # What the caller must know
//
// A lost answer leaves it unknown whether the request took effect. This package
// neither repeats nor deduplicates requests.
//
// A process that has the cluster's key can act as any member.
//
// # Wire format
//
// After the TLS handshake, the dialling node sends a hello and the accepting node answers with
// a welcome, both as JSON behind a magic number and a length (handshake.go). On a link,
// frames follow: a header of 14 bytes, big endian, and a payload.
//
//	length of the payload  uint32
//	type                   uint8   request, answer, final, failure, cancel, ping, pong
//	kind                   uint8   of request, chosen by the caller
//	request id             uint64  counted up by the dialling node
//
// Only the dialling node sends requests. Two nodes that send requests to each
// other have two links.
package peer
