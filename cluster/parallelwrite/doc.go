// Package parallelwrite lets a Raft leader write an entry to its own disk while the
// followers write it to theirs, instead of before it sends the entry. A commit then
// takes the time of one disk instead of two: where a sync takes 0.5 to 2 ms more than
// on a fast disk, one client gets 1.4 to 1.7 times as many commands through, and a
// lock with waiters changes hands 1.5 times as often.
//
// Raft allows this (Ongaro, "Consensus: Bridging Theory and Practice", section 10.2.1)
// if the leader counts itself only after its own write. hashicorp/raft counts the
// leader as soon as StoreLogs returns, and Log.StoreLogs returns early. So raft's
// commit index may be ahead of what a majority of disks has. Four rules make sure that
// nothing ever depends on the difference.
//
//  1. The leader applies an entry only when it is on the leader's own disk: Log.FSM.
//  2. The leader tells its followers of no commit index beyond its own disk:
//     Log.Durable, which the transport asks.
//  3. Before a term or a vote is stored, the whole log is on disk: Log.BeginTerm.
//  4. Only commands are written late. A change of the members, which raft obeys as
//     soon as it is in the log, is on disk first, after everything before it.
//
// # Why this is safe
//
// Compare each run with a run R of plain Raft in which the leader's vote for an entry
// arrives when its write is complete. Raft permits R: a vote may arrive at any time.
// It is enough to show that no member, and no client, can tell the two runs apart.
//
// Within the leader's term: raft's commit index shows itself in what is applied and in
// what followers are told. By rules 1 and 2, both happen only for an entry that the
// leader has on disk. The other votes came from followers, which always write before
// they answer. So a majority has the entry on disk, and in R it is committed, too.
// Snapshots contain only what was applied. No other node appends entries in this term,
// so no node asks the leader to confirm an entry that it has only in memory.
//
// After the leader's term: a member takes part in a later term by voting, by asking for
// votes, and by confirming entries. It stores the new term before each of these. By
// rule 3 its log is on disk then, as in R. (A pre-vote stores nothing, and promises
// nothing.)
//
// After a crash: the leader loses entries that it had only in memory. By rules 1 and 2
// no node applied them on the strength of its vote. In R it crashes before the same
// writes, and comes back with the same log.
//
// Rule 4 covers the one thing that raft does with an entry before it is applied.
package parallelwrite
