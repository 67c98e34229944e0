package peer

import "errors"

// Errors are wrapped with the address and the cause. Test them with errors.Is.
var (
	// ErrClosed: this node's peer port is closed.
	ErrClosed = errors.New("peer port closed")
	// ErrConnectionLost: the connection ended before the final answer. The request
	// may have taken effect.
	ErrConnectionLost = errors.New("peer connection lost")
	// ErrNoAnswer: the other node took the request but could not send its answer.
	// The request may have taken effect.
	ErrNoAnswer = errors.New("peer could not answer")
	// ErrTooLarge: a payload is longer than MaxRequestBytes or MaxAnswerBytes.
	ErrTooLarge = errors.New("frame too large")
	// ErrQueueFull: the connection has too many requests or bytes waiting.
	ErrQueueFull = errors.New("peer queue full")
	// ErrRedial: the last dial to this address was too recent to try again.
	ErrRedial = errors.New("peer was dialled a moment ago")
	// ErrRefused: the other node refused the connection.
	ErrRefused = errors.New("peer refused the connection")
	// ErrOtherCluster: the two nodes belong to different clusters.
	ErrOtherCluster = errors.New("other cluster")
	// ErrOtherVersion: the two nodes speak different protocol versions, or one is below the other's Config.MinLevel.
	ErrOtherVersion = errors.New("incompatible version")
	// ErrRemoved: one of the two nodes has been removed from the cluster.
	ErrRemoved = errors.New("member removed")
	// ErrSuperseded: a restored cluster has taken the place of the dialling node's.
	ErrSuperseded = errors.New("the cluster has continued without this node")
	// ErrBelowLevel: the dialling node's build does not know the level of the cluster's log.
	ErrBelowLevel = errors.New("this build is too old")
	// ErrJoinRefused: the cluster does not take this newcomer.
	ErrJoinRefused = errors.New("join refused")
	// ErrUnreachable: the node that AskToDial has asked could not connect to the target.
	ErrUnreachable = errors.New("unreachable")
	// ErrOnlyOldConnections: that node still has a connection with the target, which is older than the fault.
	ErrOnlyOldConnections = errors.New("only old connections work")
	// ErrStalled: the TCP connection was opened, and the TLS handshake made no progress.
	ErrStalled = errors.New("the port is open, but the handshake stalled, as with a wrong MTU or a paused process")
	// ErrNotMet: a node has not made sure yet that the other one is no copy of a member.
	ErrNotMet = errors.New("members have not met")
	// ErrNoAddress: this node does not know the address of the member.
	ErrNoAddress = errors.New("no address of member")
	// ErrNotServing: the other node is starting or stopping.
	ErrNotServing = errors.New("not serving")
	// ErrProtocol: the other side sent bytes that no lockd node sends.
	ErrProtocol = errors.New("peer protocol violated")
	// ErrConfig: the configuration cannot work.
	ErrConfig = errors.New("peer configuration")
)
