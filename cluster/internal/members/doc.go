// Package members is the leader's part in a change of members: it commits operations on the registry,
// and then changes raft's configuration step by step until it matches.
//
// Package fsm/membership keeps the registry and chooses each step. Nothing else is stored about a change
// under way, so the next leader goes on where this one stops. Start reading at Reconciler.Run.
package members
