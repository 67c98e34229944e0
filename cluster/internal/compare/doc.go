// Package compare compares the lock tables of the nodes all the time, to find what nothing else has
// noticed: a bug, a memory error, a data directory from elsewhere.
//
// Every Interval each node asks all others for the hash of their table after one log entry:
// the one that it had applied itself Delay before. This works in an idle cluster, too. A
// member that is behind, or that has just restored a snapshot, does not know the hash and is
// compared later. What is applied is final, so a response is never out of date. Members whose
// fsm.HashVersion differs are not compared: during an upgrade their hashes differ without a fault.
//
// A node judges only itself. It is wrong if a majority of the voters has one hash and the node
// has another one, and if it has agreed with one of that majority since both started. It then
// exits, and does not start again. The rest is a quorum and goes on. The leader is no exception.
//
// In all other cases the nodes cannot know which one is wrong. Two nodes differ while the third is
// silent; or a node has differed since it started, perhaps because the others are those whose
// data was lost. Then all nodes stay, and the leader refuses to grant locks until the dispute is
// settled: `member replace` has named nodes and the rest agree, or the third node is back and
// shows which one is wrong. A node that only stops settles nothing. If the operator has named the
// leader, it hands over to a node that differs from it.
package compare
