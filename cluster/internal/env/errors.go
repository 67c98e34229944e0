package env

import (
	"errors"
	"fmt"

	"lockd/gate"
)

// The errors that callers of a node get.
var (
	ErrNoLeader       = errors.New("no leader")
	ErrStalled        = errors.New("the leader commits nothing")
	ErrOutcomeUnknown = errors.New("outcome unknown")
	ErrOverloaded     = errors.New("overloaded")
	ErrShuttingDown   = errors.New("node is shutting down")
	ErrInvalid        = gate.ErrInvalid
	ErrNeedsUpgrade   = errors.New("upgrade all nodes, then run `lockctl upgrade finish`")
	ErrTransferFailed = errors.New("leadership was not transferred")
	ErrTableWrong     = errors.New("the lock table of this node is wrong")
	ErrTablesDiffer   = errors.New("the nodes have different lock tables")
)

// The errors of one attempt.
var (
	// ErrNotApplied: this attempt did not apply the command, so it can be repeated.
	ErrNotApplied = errors.New("not applied")
	// ErrNotInLog: the response to a command was lost, and the log does not contain the command.
	ErrNotInLog = fmt.Errorf("%w: the log does not have it", ErrNotApplied)
	// ErrLeadershipLost: the leader stepped down before it began the work.
	ErrLeadershipLost = fmt.Errorf("%w: leadership lost", ErrNotApplied)
	// ErrSuperseded: a later term of another leader has begun.
	ErrSuperseded = errors.New("another leader has taken over")
	// ErrNoAnswer: an attempt has waited as long as it may.
	ErrNoAnswer = errors.New("no answer in time")
	// ErrExpiring: the expiry of a session in a keepalive is proposed and not applied yet.
	ErrExpiring = errors.New("the expiry of a session is undecided")
	// ErrMalformed: a message from another node cannot be decoded.
	ErrMalformed = errors.New("malformed message")
)

// Dispute is an ErrTablesDiffer. It contains the names of the members.
type Dispute string

func (e Dispute) Unwrap() error { return ErrTablesDiffer }

func (e Dispute) Error() string {
	return fmt.Sprintf("%v: %s. No locks are granted until `lockctl member replace NAME` has named the wrong one",
		ErrTablesDiffer, string(e))
}
