package cluster

import (
	"errors"
	"fmt"

	"lockd/gate"

	"github.com/hashicorp/raft"
)

// The errors of a Node. A refused command is not an error: its Result says why.
var (
	// ErrNoLeader: no leader was found in time. The command was not applied and never
	// will be.
	ErrNoLeader = errors.New("no leader")
	// ErrStalled comes together with ErrNoLeader: there is a leader, but earlier commands have held up
	// this one for too long.
	ErrStalled = errors.New("the leader commits nothing")
	// ErrOutcomeUnknown: the command may have been applied, or may still be.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrOverloaded: a queue is full or a member's memory is short. The command was not
	// applied.
	ErrOverloaded = errors.New("overloaded")
	// ErrShuttingDown: the node is shutting down. The command was not applied.
	ErrShuttingDown = errors.New("node is shutting down")
	// ErrInvalid: the command is not one that a client may send, or the leader runs an
	// older release and cannot read it. It was not applied.
	ErrInvalid = gate.ErrInvalid
	// ErrTooOld: the node has dropped the events.
	ErrTooOld = errors.New("events are too old")
	// ErrUnknownMember: the cluster has no member with that name.
	ErrUnknownMember = errors.New("no such member")
	// ErrTransferFailed: the leader did not change.
	ErrTransferFailed = errors.New("leadership was not transferred")

	// ErrJoinRefused: the cluster does not take this node as a member. Config.OnFatal gets it.
	ErrJoinRefused = errors.New("the cluster refuses this node")
	// ErrTableWrong: this node's lock table is not that of the others. Config.OnFatal gets it, and
	// then each Start returns it.
	ErrTableWrong = errors.New("the lock table of this node is wrong")
	// ErrTablesDiffer: the lock tables of some nodes differ, and it is unclear which are wrong. So
	// the lock was not acquired.
	ErrTablesDiffer = errors.New("the nodes have different lock tables")

	// ErrConfig is wrapped by every error of Config.Validate.
	ErrConfig = errors.New("bad configuration")
)

// errNotApplied: this attempt did not apply the command, so it can be repeated.
var errNotApplied = errors.New("not applied")

// errNotInLog is the errNotApplied of a command whose answer was lost, and which the log does not have.
var errNotInLog = fmt.Errorf("%w: the log does not have it", errNotApplied)

// errNoAnswer: an attempt has waited as long as it may.
var errNoAnswer = errors.New("no answer in time")

// errExpiring: the expiry of a session in a keepalive is proposed and not applied yet.
var errExpiring = errors.New("the expiry of a session is undecided")

// errMalformed: a message from another node cannot be decoded.
var errMalformed = errors.New("malformed message")

// classify wraps an error of raft with errNotApplied if the entry certainly is not in
// the log and never will be, else with ErrOutcomeUnknown.
func classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader),
		errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("%w: %w", errNotApplied, err)
	default:
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
}
