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

// SuccessorState returns the first state of a cluster that takes the place of this one (rule 17). It
// has no members, and its table is restored and not yet thawed. All counters and the index are raised to
// floor, and then by jump. The FSM must not belong to a node, and is of no use afterwards.
func (f *FSM) SuccessorState(floor, jump uint64, now gate.Wall) (State, error) {
	raised := func(counter uint64) uint64 { return max(counter, floor) + jump }
	header := f.Users().Header()
	header.LastNumber = raised(header.LastNumber)
	users, err := access.Load(header, slices.Collect(f.Users().All()))
	if err == nil {
		f.table.RaiseCounters(floor)
		err = f.table.JumpAndFreeze(jump)
	}
	if err != nil {
		return State{}, err
	}
	f.table.SetPolicy(users, now)
	first := snapshot{
		view: f.table.Snapshot(), members: new(membership.Registry),
		index: raised(f.index), configuration: raised(f.index), changes: raised(f.changes),
	}
	return first.export(), nil
}
