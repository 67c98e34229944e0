// Package virtual tests whole lockd nodes in virtual time.
//
// Real raft nodes with the project's own cluster package and its HTTP
// handlers run in a testing/synctest bubble, joined by a network and on disks
// that the tests break: partitions of every shape, delay and loss, long links, pauses, slow, stalled, hanging
// and failing stores, killed processes, crashes that forget what was not synced, restarts, leader
// transfers and snapshots. Several clients use the HTTP API, and a checker compares
// every answer with all answers before it. progress_test.go leaves a majority of three or five voters
// unharmed, and checks that it serves while the faults last, and that jobs keep their locks.
//
// A seed chooses the faults and what each client does. It does not choose how
// goroutines interleave, nor raft's election timeouts. So a seed that failed once may
// pass the next time.
package virtual
