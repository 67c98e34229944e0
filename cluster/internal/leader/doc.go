// Package leader is what a node does while it leads: it appends commands to the log, and confirms its
// leadership for reads and keepalives.
//
// A Term lasts from one election to the next. It owns the parts that only a leader has: packages
// expiry, members, progress and transfer. Start reading at Term.Append and Term.Read in term.go.
// leadership.go begins and stops terms, and admission.go says which commands a leader refuses.
package leader
