// Package election decides when a node stands for election.
//
// Raft's own timers cannot: they notice a silent leader after one to three timeouts, take no other
// evidence, and give up a campaign whose voters are still writing their votes. So a Detector says
// whether this node has lost or doubts its leader, and a Campaigner then asks the voters whether they
// do, too. This is Raft's pre-vote, with raft's own messages. Only if a majority agrees does raft
// begin a term.
//
// The package chooses moments and nothing else. Raft casts and counts the votes, so no mistake here
// can make two leaders. Start reading at Campaigner.Run.
package election
