package cluster

import (
	"errors"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/events"
)

// The errors of a Node. A refused command is not an error: its Result says why.
var (
	// ErrNoLeader: no leader was found in time. The command was not applied and never
	// will be.
	ErrNoLeader = env.ErrNoLeader
	// ErrStalled comes together with ErrNoLeader: there is a leader, but earlier commands have held up
	// this one for too long.
	ErrStalled = env.ErrStalled
	// ErrOutcomeUnknown: the command may have been applied, or may still be.
	ErrOutcomeUnknown = env.ErrOutcomeUnknown
	// ErrOverloaded: a queue is full or a member's memory is short. The command was not
	// applied.
	ErrOverloaded = env.ErrOverloaded
	// ErrShuttingDown: the node is shutting down. The command was not applied.
	ErrShuttingDown = env.ErrShuttingDown
	// ErrInvalid: the command is not one that a client may send, or the leader runs an
	// older release and cannot read it. It was not applied.
	ErrInvalid = env.ErrInvalid
	// ErrNeedsUpgrade comes together with ErrInvalid: the log has not reached the level that
	// gate.Command.Needs returns.
	ErrNeedsUpgrade = env.ErrNeedsUpgrade
	// ErrTooOld: the node has dropped the events.
	ErrTooOld = events.ErrTooOld
	// ErrUnknownMember: the cluster has no member with that name.
	ErrUnknownMember = errors.New("no such member")
	// ErrTransferFailed: the leader did not change.
	ErrTransferFailed = env.ErrTransferFailed

	// ErrJoinRefused: the cluster does not take this node as a member. Config.OnFatal gets it.
	ErrJoinRefused = errors.New("the cluster refuses this node")
	// ErrTableWrong: this node's lock table is not that of the others. Config.OnFatal gets it, and
	// then each Start returns it.
	ErrTableWrong = env.ErrTableWrong
	// ErrTablesDiffer: the lock tables of some nodes differ, and it is unclear which are wrong. So
	// the lock was not acquired.
	ErrTablesDiffer = env.ErrTablesDiffer

	// ErrConfig is wrapped by every error of Config.Validate.
	ErrConfig = errors.New("bad configuration")
)
