package tabletest

import "lockd/gate"

// Table is a *gate.Table.
type Table interface {
	Apply(cmd *gate.Command, now gate.Wall) gate.Outcome
	Snapshot() *gate.View
}

// New returns an empty table. Inlining it would show the caller the table's type.
//
//go:noinline
func New() Table { return gate.New() }
