package gate

import "fmt"

// leftOverWork is the position of the work that earlier log entries have left. No command is to blame for it.
const leftOverWork = -1

// entryPanic is the value with which ApplyEntry panics. The table is then half changed, and must not be used.
type entryPanic struct {
	cause    any
	position int
}

// Error returns the text of the original panic.
func (p entryPanic) Error() string { return fmt.Sprint(p.cause) }

// Position returns the index of the command in its entry. It is negative for left-over work.
// Package internal/applyguard calls it to tell the operator which client to stop.
func (p entryPanic) Position() int { return p.position }

// blame must be deferred. It adds position to a panic, which continues with its stack.
func blame(position *int) {
	if cause := recover(); cause != nil {
		panic(entryPanic{cause: cause, position: *position})
	}
}
