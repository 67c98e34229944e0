// Package applyguard turns a panic in the replicated state machine into an error that names the log
// entry, the operation and its user.
//
// It never lets an FSM continue: after a panic the state may be half changed, and the caller must abandon
// the FSM. A node exits, and 'lockd recover' replays the earlier entries into a new FSM.
//
// Start reading at Apply.
package applyguard
