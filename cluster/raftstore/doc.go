// Package raftstore keeps on disk what raft must not lose: the log, the term and
// the vote, and the snapshots.
//
// It guarantees that
//
//   - what a store has acknowledged is there after a power cut, if the disk obeys
//     fsync;
//   - bytes that the disk has changed are noticed, at the start or when raft reads
//     them, and never given to raft (ErrDamaged);
//   - nothing is written after a write that failed, or that took too long: the
//     node ends, and the other members go on (ErrWriteFailed);
//   - a directory serves one process and one member (package datadir).
//
// Open is the way in. DESIGN.md says why it is done this way, and docs/TROUBLESHOOTING.md
// what an operator does about each error.
package raftstore
