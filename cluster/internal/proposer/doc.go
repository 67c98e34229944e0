// Package proposer gets commands into the log and brings their results back, across changes of leader.
//
// It repeats a command only if that is safe: if the command certainly was not applied, or if the table
// recognises the repeat. For other commands it waits for the result in this node's own log (awaitLog).
//
// Start reading at Propose in propose.go, which puts a command into the queue of package batcher. send.go
// takes each batch from there into the log (leader.Term.Append) or to the leader (forward.go), which queues
// the commands like its own (serve.go). The final result of a request that has to wait comes through
// waiter.go.
package proposer
