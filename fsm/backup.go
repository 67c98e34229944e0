package fsm

import (
	"io"
	"slices"

	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
)

// State is one version of all that is replicated. It never changes.
type State struct {
	View *gate.View
	// Index is the last log entry that the state includes.
	Index uint64
	// Write writes the state as a snapshot, for Restore.
	Write func(io.Writer) error
}

func (s *snapshot) export() State { return State{View: s.view, Index: s.index, Write: s.write} }

// State returns the current version in constant time.
func (f *FSM) State() State { return f.state().export() }

// SuccessorState returns the first state of a cluster that takes the place of this one: it has no members,
// its table is frozen, and all counters and the index are higher by jump (rule 17). The FSM must not
// belong to a node, and is of no use afterwards.
func (f *FSM) SuccessorState(jump uint64, now gate.Wall) (State, error) {
	header := f.Users().Header()
	header.LastNumber += jump
	users, err := access.Load(header, slices.Collect(f.Users().All()))
	if err == nil {
		err = f.table.JumpAndFreeze(jump)
	}
	if err != nil {
		return State{}, err
	}
	f.table.SetPolicy(users, now)
	index := f.index + jump
	first := snapshot{view: f.table.Snapshot(), members: new(membership.Registry), index: index, configuration: index, changes: f.changes + jump}
	return first.export(), nil
}
