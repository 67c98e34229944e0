package batcher

import (
	"fmt"
	"sync/atomic"

	"lockd/cluster/internal/env"
	"lockd/gate"
)

// A Proposal is one attempt to get a command into the log.
type Proposal struct {
	// Command is valid and does not change. Encoded is its form in the log.
	Command *gate.Command
	Encoded []byte
	// Forwarded says that another node sent the command; it is not forwarded again.
	Forwarded bool
	// Tag identifies this attempt in the log, and Term is the only one in which it may be applied.
	// They are zero for a command of this node until it is sent.
	Tag  Tag
	Term uint64
	// Client names the user or address whose turn the command takes. It is empty if Forwarded is set.
	Client string
	// Done receives Nth and the result, once. It must not block. If the request is queued, Done must
	// register with Result.Waits, or cancel the reservation there.
	Done  func(nth int, a Result)
	Nth   int
	state atomic.Int32
}

// The states of a proposal. A caller that gives up knows that the command was not applied only while
// the state is proposalQueued.
const (
	proposalQueued int32 = iota
	proposalSent
	proposalFinished
	proposalAbandoned
)

// Result is what a proposal or a queued request came to: the table's result in the entry at Index, or an
// error that wraps ErrNotApplied, ErrOutcomeUnknown, ErrOverloaded or ErrShuttingDown.
type Result struct {
	Result *gate.Result
	Index  uint64
	// Waits will get the final result if the request is queued.
	Waits *Registry
	Err   error
}

// IsQueued reports whether the command's request waits in the lock table.
func (a *Result) IsQueued() bool { return a.Err == nil && a.Result.Code == gate.Queued }

// markSent reports whether the caller still wants the command to be sent.
func (p *Proposal) markSent() bool { return p.state.CompareAndSwap(proposalQueued, proposalSent) }

// Finish delivers the result, unless the caller has given up.
func (p *Proposal) Finish(a Result) {
	if p.state.CompareAndSwap(proposalSent, proposalFinished) ||
		p.state.CompareAndSwap(proposalQueued, proposalFinished) {
		p.Done(p.Nth, a)
	} else if a.IsQueued() {
		a.Waits.Cancel(a.Result.Request)
	}
}

// Abandon gives up the proposal for the given reason and returns what is known about its command. It
// returns false if Done is called instead.
func (p *Proposal) Abandon(reason error) (a Result, abandoned bool) {
	if p.state.CompareAndSwap(proposalQueued, proposalAbandoned) {
		return Result{Err: fmt.Errorf("%w: %w", env.ErrNotApplied, reason)}, true
	}
	if p.state.CompareAndSwap(proposalSent, proposalAbandoned) {
		return Result{Err: fmt.Errorf("%w: %w", env.ErrOutcomeUnknown, reason)}, true
	}
	return Result{}, false
}

// names counts the command's keys or references. Each costs the lock table as much as a small command.
func (p *Proposal) names() int {
	switch op := p.Command.Op.(type) {
	case *gate.Acquire:
		return len(op.Wants)
	case *gate.Release:
		return len(op.Gives)
	}
	return 0
}

// FailAll finishes all proposals with the same error.
func FailAll(batch []*Proposal, err error) {
	for _, p := range batch {
		p.Finish(Result{Err: err})
	}
}
