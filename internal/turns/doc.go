// Package turns shares the processors between clients.
//
// Go's scheduler is fair between goroutines. So raft, and every other client, would wait for the
// thousands of goroutines that one client's connections make runnable. Here only a few goroutines of a
// client compete at a time, and the others sleep in line. Without turns, other clients wait
// 10 s instead of 0.1 s and lose sessions under `make attack ATTACK=pipelined-errors`.
package turns
