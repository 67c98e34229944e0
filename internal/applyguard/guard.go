package applyguard

import (
	"fmt"
	"runtime/debug"

	"lockd/fsm"

	"github.com/hashicorp/raft"
)

// Panic is a recovered panic.
type Panic struct {
	Value any
	Stack string
}

// Catch calls work, and returns its panic or nil.
func Catch(work func()) (caught *Panic) {
	defer func() {
		if value := recover(); value != nil {
			caught = &Panic{Value: value, Stack: string(debug.Stack())}
		}
	}()
	work()
	return nil
}

// Failure is a log entry that has hit a bug.
type Failure struct {
	Panic
	Index, Term uint64
	// Work describes the part of the entry that panicked.
	Work string
}

// Error returns one line, without the stack.
func (f *Failure) Error() string {
	return fmt.Sprintf("cannot apply log entry %d of term %d: %s has hit a bug in lockd: %v",
		f.Index, f.Term, f.Work, f.Value)
}

// Apply is table.Apply, including its callback. After a failure the caller must not use table again, because
// its methods may block for ever. An entry that this build cannot decode is no bug, so that panic continues
// with its own remedy.
func Apply(table *fsm.FSM, entry *raft.Log) (applied any, failure *Failure) {
	caught := Catch(func() { applied = table.Apply(entry) })
	if caught == nil {
		return applied, nil
	}
	if fsm.CheckEntry(entry.Data) != nil {
		panic(caught.Value)
	}
	return nil, &Failure{Panic: *caught, Index: entry.Index, Term: entry.Term, Work: failedWork(entry, caught)}
}

// tablePanic is the value with which gate.Table.ApplyEntry panics.
type tablePanic interface{ Position() int }

func failedWork(entry *raft.Log, caught *Panic) string {
	operations := describeEntry(entry)
	inTable, ok := caught.Value.(tablePanic)
	switch {
	case ok && inTable.Position() < 0:
		return "work left over from earlier entries"
	case ok && inTable.Position() < len(operations):
		return operations[inTable.Position()]
	case len(operations) > 1:
		return fmt.Sprintf("one of its %d operations", len(operations))
	case len(operations) == 1:
		return operations[0]
	}
	return "an entry without operations"
}
