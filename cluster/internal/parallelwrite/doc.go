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
// Package votestore also lets raft run ahead of the disk, with a term and a vote. It adds two rules.
//
//  5. No response of raft's leaves, and raft gets no other member's vote, before the term and
//     the vote are on disk.
//  6. Raft writes nothing to the log or to a snapshot before its term is on disk.
//
// # Why this is safe
//
// Call an entry decided when the leader of the entry's own term applies it, or tells a follower
// that it is committed. Whatever a node applies is a decided entry or comes before one. By rules
// 1 and 2, a decided entry is on the disks of a majority, and its leader is one of them. By rule
// 4, those who count a majority have its members on disk.
//
// A term has one leader at most: by rule 5, each vote that counts is on disk, the candidate's own
// included. It remains to show that the leader C of term T has each entry E that is decided in an
// earlier term U. Assume that the leaders of the terms between have it.
//
// One of C's voters, V, had E on disk before it voted in T, and no leader since U has removed it.
// If V is C, we are done. Otherwise V has compared its log with a log L that C has named in a
// request for term T, and Raft's usual argument puts E into L.
//
// L need not be the log with which C wins. A request for votes leaves before the term is on disk,
// so C can crash, lose a part of L, and stand in T again. Raft then repeats V's vote without
// comparing logs. So E must survive the crash and what follows it:
//
//   - By rule 3, C loses only entries that it appended as the leader of the term D that is on its
//     disk. None of those is decided, because C would have written it first.
//   - By rule 6, L has no entry of a term after D, so U is D or earlier. After the crash C obeys
//     only leaders of D and later terms. They all have E, and do not remove it.
//
// Heartbeats and pre-votes store nothing. cluster/DESIGN.md says why the former may confirm reads.
//
// # Why raft stays at v1.7.3
//
// The rules are kept from outside, by wrapping raft's stores and transport. That relies on the
// order of this version's calls, for example that it stores a term before it acts in it. Before
// taking another version, check each rule against its source, and run "make sim virtual mutants MUTANTS=cluster".
// Version 1.8.0 also does not build with raft-boltdb v2.3.1, which stores the votes.
package parallelwrite
