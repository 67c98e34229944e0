package rpc

import (
	"encoding/binary"
	"errors"
	"fmt"

	"lockd/cluster/internal/env"
)

// The kinds of requests between nodes, as on the wire. Earlier releases have used the number 1.
const (
	// KindRead carries a query.
	KindRead byte = 2
	// KindKeepalive carries session ids, each with its caller.
	KindKeepalive byte = 3
	// KindStatus is empty, or has a byte to ask for obstacles, too. The response is about the member that is asked, in JSON.
	KindStatus byte = 4
	// KindTransfer asks the leader to give leadership to a member.
	KindTransfer byte = 5
	// KindRefusal carries a command that is RefusableByRead; the response is its refusal.
	KindRefusal byte = 6
	// KindTimers asks a former leader what was left of its timers.
	KindTimers byte = 7
	// KindMemoryShort tells the leader that a member's memory is short: how short, and its id.
	KindMemoryShort byte = 8
	// KindMembers carries an operation on the registry of members.
	KindMembers byte = 9
	// KindHash asks for the hash of a member's table after a log entry.
	KindHash byte = 10
	// KindAccess carries a command for the registry of users.
	KindAccess byte = 11
	// KindProposeTagged carries a term, the tag of the first command, and the commands. The first frame of the
	// response contains the result of each, and a late frame follows for each request that was queued.
	KindProposeTagged byte = 12
	// KindFence asks the leader of a term to refuse a node's commands up to a tag.
	KindFence byte = 13
	// KindDiskProbe asks a member whether it could lead, with an fsync of less than some time. StatusOK says yes.
	KindDiskProbe byte = 14
	// KindReads carries several queries. The response may lack the answers to the last ones.
	KindReads byte = 15
)

// The status that a response begins with, as on the wire.
const (
	StatusOK         byte = 0
	StatusNotApplied byte = 1
	StatusUnknown    byte = 2
	StatusOverloaded byte = 3
	// StatusFailed stands for a request that the member cannot read, or that has failed for the reason
	// which follows.
	StatusFailed  byte = 4
	StatusInvalid byte = 5
	// StatusDispute stands for ErrTablesDiffer. The names of the members follow.
	StatusDispute byte = 6
	// StatusExpiring stands for ErrExpiring.
	StatusExpiring byte = 7
)

// StatusOf returns the status that stands for the error.
func StatusOf(err error) byte {
	switch {
	case err == nil:
		return StatusOK
	case errors.Is(err, env.ErrOverloaded):
		return StatusOverloaded
	case errors.Is(err, env.ErrTablesDiffer):
		return StatusDispute
	case errors.Is(err, env.ErrExpiring):
		return StatusExpiring
	case errors.Is(err, env.ErrInvalid):
		return StatusInvalid
	case errors.Is(err, env.ErrTransferFailed), errors.Is(err, env.ErrMalformed):
		return StatusFailed
	case errors.Is(err, env.ErrNotApplied), errors.Is(err, env.ErrShuttingDown), errors.Is(err, env.ErrNoLeader):
		return StatusNotApplied
	default:
		return StatusUnknown
	}
}

// ErrorOf returns the error for a status that another node sent. It is less precise than the error
// there: ErrShuttingDown and ErrNoLeader both arrive as ErrNotApplied.
func ErrorOf(status byte) error {
	switch status {
	case StatusOK:
		return nil
	case StatusOverloaded:
		return fmt.Errorf("%w: at the leader", env.ErrOverloaded)
	case StatusNotApplied:
		return fmt.Errorf("%w: the node asked is not the leader", env.ErrNotApplied)
	case StatusExpiring:
		return env.ErrExpiring
	case StatusInvalid:
		return fmt.Errorf("%w: refused by the leader; run the same release on all nodes", env.ErrInvalid)
	default:
		return env.ErrOutcomeUnknown
	}
}

// AppendBytes appends b with its length before it.
func AppendBytes(to, b []byte) []byte {
	return append(binary.AppendUvarint(to, uint64(len(b))), b...)
}

// AppendNumbers appends each number as a varint.
func AppendNumbers(b []byte, numbers ...uint64) []byte {
	for _, x := range numbers {
		b = binary.AppendUvarint(b, x)
	}
	return b
}

// A Decoder reads a message from another node. After the first error it returns zeros, and Err is set.
type Decoder struct {
	rest []byte
	Err  error
}

// NewDecoder returns a Decoder that reads message.
func NewDecoder(message []byte) *Decoder { return &Decoder{rest: message} }

// Fail marks the message as malformed.
func (d *Decoder) Fail() { d.rest, d.Err = nil, env.ErrMalformed }

// More reports whether the message goes on.
func (d *Decoder) More() bool { return len(d.rest) > 0 }

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	if len(d.rest) == 0 {
		d.Fail()
		return 0
	}
	b := d.rest[0]
	d.rest = d.rest[1:]
	return b
}

// Number reads a varint.
func (d *Decoder) Number() uint64 {
	x, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.Fail()
		return 0
	}
	d.rest = d.rest[size:]
	return x
}

// Bytes reads what AppendBytes has written. It returns a part of the message, not a copy.
func (d *Decoder) Bytes() []byte {
	size := d.Number()
	if size > uint64(len(d.rest)) {
		d.Fail()
		return nil
	}
	b := d.rest[:size:size]
	d.rest = d.rest[size:]
	return b
}

// Rest reads all that is left. It returns a part of the message, not a copy.
func (d *Decoder) Rest() []byte {
	b := d.rest
	d.rest = nil
	return b
}
