// Package quiesce slows down the messages of a leader that has nothing to say.
//
// Raft sends each follower a heartbeat every 200 ms, and every 30 ms an empty AppendEntries with
// the commit index. Waking up for these is most of what an idle node does. To a follower
// that has had no news for a while, a Pacer sends one empty AppendEntries in each interval,
// and no heartbeats. The name is CockroachDB's, for ranges that stop their heartbeats.
//
// A Pacer only delays messages, as a network may. It cannot make raft unsafe.
// docs/PERFORMANCE.md has the measurement.
package quiesce
