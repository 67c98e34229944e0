// Package votestore makes a vote one write to disk, beside raft's main loop.
//
// Raft stores its term, the term of its vote and the candidate in three calls, and waits for each.
// A Store only notes them. It writes all three at once when the node is about to depend on them, so
// that a candidate and its voters write at the same time, and a crash cannot split a vote.
//
// # What the caller must do
//
// Raft needs its term and vote on disk before another node, or its own disk, can show that it has
// acted on them. The caller therefore waits for Saved
//
//  1. before it sends raft's response to entries, a snapshot or a request for a vote;
//  2. before it passes the response to a request for votes to raft, which has counted its own vote;
//  3. before raft writes to the log or begins a snapshot: Log and Snapshots do that.
//
// A request for votes may leave earlier. If the node then crashes before the write, it can stand in
// the same term again, with a shorter log, and get the same votes. The doc comment of package
// parallelwrite proves that this is safe.
package votestore
