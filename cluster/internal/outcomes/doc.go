// Package outcomes finds out from a node's own log what became of commands whose answer was lost.
//
// Each command that a node sends has a Tag, and is meant for one term. The leader writes the tags into
// the log entry, and the entry counts in that term only (fsm.Batch.Term). Every node applies the log.
// So a node that sees the tag has the result. A node that reaches a later term without having seen the
// tag knows that the command will never be applied. The same holds when it reaches a fence: an entry by
// which the leader promises, at the node's request, to take no more of its commands up to some number.
package outcomes
