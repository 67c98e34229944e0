// Package leader is what a node does while it leads: it appends commands to the log, confirms its
// leadership for reads and keepalives, runs the timers, changes the members, and hands over.
//
// A Term lasts from one election to the next. It keeps nothing that the next leader needs: the timers
// can start again from the table, and a change of members goes on from the registry and raft's
// configuration. The package does not find the leader and repeats no request; packages router and
// proposer do that.
//
// Start reading at Term.Append and Term.Read in term.go. leadership.go begins and stops terms, and
// admission.go says which commands a leader refuses. timers.go proposes expiries, keepalive.go renews
// sessions, and resume.go carries the timers from one leader to the next. members.go changes raft's
// configuration. transfer.go passes leadership on, and slowdisk.go does so if this node's disk is slow.
// Those three act on what progress.go knows of the other members.
package leader
