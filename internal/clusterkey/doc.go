// Package clusterkey turns the secret that a cluster's members share into everything
// that they need for TLS.
//
// A cluster key is 32 random bytes in the file cluster.key. Each node derives the same
// keys from it with HKDF (RFC 5869):
//
//   - The members' authority signs a certificate for each member, which names the
//     member's id. Only a node that has the cluster key can use such a certificate.
//   - A join token holds a key that is good only for joining, as one member and until
//     a time. Members derive that key again when the newcomer shows it, so nothing is
//     stored for a token. The token also holds a hash of the members' authority, which
//     tells the newcomer that it talks to the right cluster. A restored cluster adds a
//     scope to the derivation, so that it accepts no token of its predecessors.
//   - The clients' authority signs the certificates of the client port. Its copy with name
//     constraints is for browsers and other programs that also visit other sites.
//
// Connections between members use TLS 1.3 (RFC 8446), with certificates on both sides
// that never expire and no session tickets. No clock is asked, except for the lifetime of
// a join token.
//
// # Rotation
//
// A file may hold several keys. The first one signs and all are accepted, so a key is
// changed in three rounds over all nodes: add the new key at the end, move it to the
// front, delete the old key. Nodes that are one round apart can connect. After the last
// round the caller must close the connections whose Peer.KeyID is no longer accepted.
//
// A machine with the cluster key can pose as any member. When a member is removed, the
// key must be changed to keep that machine out.
//
// Start reading at keys.go, then certificate.go.
package clusterkey
