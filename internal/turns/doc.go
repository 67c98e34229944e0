// Package turns shares the processors between clients.
//
// Go's scheduler is fair between goroutines. So raft, and every other client, would wait for the
// thousands of goroutines that one client's connections make runnable. Here only a few goroutines of a
// client compete at a time, and the others sleep in line. test/attack measures the effect.
package turns
