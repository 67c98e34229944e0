// Package readmodel describes the lock table in the types of package api: a gate.View goes in, and
// the body of a response comes out.
//
// A response shows only what the caller's rules allow, and a page of a list stops at about
// MaxPageBytes. The package keeps no state, reads no clock and does no I/O. The caller chooses the
// version of the table, and so decides whether a read is linearizable.
//
// Start at [Answer] in query.go. names.go, runs.go, users.go and overview.go each build some of the
// responses, from the parts in records.go. trees.go finds the tree locks above what a caller may read.
package readmodel
