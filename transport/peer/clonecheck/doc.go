// Package clonecheck tells a copy of a node from the node: a machine restored from last night's
// image, a copied data directory, a second process. Two of them would vote twice and acknowledge
// entries that the other one does not have.
//
// Start reading at Checker.Serve and Meeting.serve.
//
// # Guarantees
//
//   - A process that another member serves is the only one with its id, as long as the other members
//     reach each other. A second process is refused while the first one answers any of them.
//   - A process is refused if its data directory went back by more than 10 s, by the first member that
//     knows better. Slow disks stretch this bound, see below.
//   - A meeting lasts for as long as the other process gives signs of life, whatever the disks do. Its
//     tickets stay valid. Met, Admit and the search for copies never wait for a disk.
//   - Without a copy no node is refused, however often nodes crash, in the middle of a write, too. A
//     node that comes back after a power loss waits up to 2 s, until its last process is forgotten.
//   - A member that was not copied is never refused.
//   - A copy whose original has ended may go on, if it is as new as the original.
//
// If a copy and its original start at the same time, either may be the one that stays. If they have
// worked separately, because their members did not reach each other, both may be refused afterwards:
// each lacks what the other one has promised.
//
// # How it works
//
// Every two members keep a connection, which is called their meeting. When it begins, each side looks
// for the two kinds of copies:
//
//   - An old copy, such as a restored backup. The two members share a number, which both have on disk.
//     They replace it when they meet and every few seconds after that. An old directory has an old
//     number (number.go).
//   - A new copy, made while the original runs. Its number is right. So each side pings the last process
//     that it has met under this id, and asks all other members whether they have met another process
//     under it that still answers (agree.go).
//
// The side that finds a copy refuses it and says why. The copy then ends (Config.OnFatal). Raft's
// connections and all others show a ticket, which only the process that was met has.
//
// # Slow disks
//
// A replacement of the number takes a round trip and three writes, one after the other. A write has
// two fsyncs, and may first wait for the write before it. All meetings of a node share their writes,
// so the number of members does not matter. If an fsync takes up to f and a round trip r, a
// replacement takes at most
//
//	T = 12f + r
//
// A meeting with a new process is complete after its first replacement, which may be one that an
// earlier process has begun. The next replacement starts 6 s after the start of the last, or at once
// if that took longer. A copy is outdated when the first replacement that began after the copy was
// made is over, and a silent meeting goes on for 3 s. So a member refuses a copy if it has since
// worked with the original for more than
//
//	max(6 s, T) + T + 3 s
//
// That is 10 s up to T = 1 s, 15.6 s for f = 500 ms and r = 300 ms, and 51.6 s for f = 2 s. A disk
// that stands still extends the bound by as long, for the meetings of its own node only.
//
// If two processes lose their connection and meet again, they do not wait for a slow disk
// (resume.go). Each such meeting adds to the bound: a few round trips, and 3 s if it falls silent.
//
// # What the caller must do
//
//   - Open the port first, then dial, then call Unreachable for each member that cannot be reached and
//     FirstRound. Take part in nothing before FirstRound returns. Of two members that start at the
//     same time, one then reaches the other.
//   - The member with the lower id dials. A member with a higher id that has started asks to be dialled.
//   - Open and accept other connections with a ticket, see Checker.Met and Checker.Admit, and close
//     them when the meeting is done.
//   - End the process when OnFatal is called.
package clonecheck
