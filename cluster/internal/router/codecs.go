package router

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// The bytes of the requests to the leader, and of their responses. They are released and must not change.

// MaxKeepaliveIDs bounds the sessions of one keepalive message between nodes.
const MaxKeepaliveIDs = 4096

var readRequest = rpc.Codec[replica.ReadRequest]{
	Append: func(b []byte, r replica.ReadRequest) []byte { return append(b, r.Encode()...) },
	Decode: func(d *rpc.Decoder) replica.ReadRequest { return replica.ReadRequest{Encoded: d.Rest()} },
}

var readResponse = rpc.Codec[replica.ReadResponse]{
	Append: func(b []byte, r replica.ReadResponse) []byte {
		return append(rpc.AppendNumbers(b, r.Index), r.Answer...)
	},
	Decode: func(d *rpc.Decoder) replica.ReadResponse {
		return replica.ReadResponse{Index: d.Number(), Answer: d.Rest()}
	},
}

// readRequests leaves out the queries that do not fit. The leader's response then lacks them, too.
var readRequests = rpc.Codec[[]replica.ReadRequest]{
	Append: func(b []byte, all []replica.ReadRequest) []byte {
		for i := 0; i < len(all) && len(b) < replica.MaxReadBytes; i++ {
			b = rpc.AppendBytes(b, all[i].Encode())
		}
		return b
	},
	Decode: func(d *rpc.Decoder) (all []replica.ReadRequest) {
		for d.More() && len(all) < replica.MaxReads {
			all = append(all, replica.ReadRequest{Encoded: d.Bytes()})
		}
		return all
	},
}

var readResponses = rpc.Codec[[]replica.ReadResponse]{
	Append: func(b []byte, all []replica.ReadResponse) []byte {
		size := 0
		for _, r := range all {
			size += len(r.Answer) + 2*binary.MaxVarintLen64
		}
		b = slices.Grow(b, size)
		for _, r := range all {
			b = rpc.AppendBytes(rpc.AppendNumbers(b, r.Index), r.Answer)
		}
		return b
	},
	Decode: func(d *rpc.Decoder) (all []replica.ReadResponse) {
		for d.More() && len(all) < replica.MaxReads {
			all = append(all, replica.ReadResponse{Index: d.Number(), Answer: d.Bytes()})
		}
		return all
	},
}

var refusalRequest = wholeMessage(fsm.AppendCommand, fsm.DecodeCommand, env.ErrNotApplied)

var refusalResponse = rpc.Codec[batcher.Result]{
	Append: func(b []byte, r batcher.Result) []byte {
		return fsm.AppendResult(rpc.AppendNumbers(b, r.Index), r.Result)
	},
	Decode: func(d *rpc.Decoder) (r batcher.Result) {
		if r.Index = d.Number(); d.Err == nil {
			r.Result, d.Err = fsm.DecodeResult(d.Rest())
		}
		return r
	},
}

var renewals = rpc.Codec[[]leader.Renewal]{
	Append: func(b []byte, all []leader.Renewal) []byte {
		for _, r := range all {
			b = rpc.AppendBytes(rpc.AppendNumbers(b, r.ID.Number, r.ID.Nonce), []byte(r.Caller.User))
			b = rpc.AppendNumbers(b, r.Caller.Serial)
		}
		return b
	},
	Decode: func(d *rpc.Decoder) (all []leader.Renewal) {
		for d.More() && len(all) < MaxKeepaliveIDs {
			id, caller := sessionID(d), gate.Caller{User: gate.User(d.Bytes()), Serial: d.Number()}
			all = append(all, leader.Renewal{ID: id, Caller: caller})
		}
		if d.More() {
			d.Fail()
		}
		return all
	},
}

var leases = rpc.Codec[[]leader.Lease]{
	Append: func(b []byte, all []leader.Lease) []byte {
		for _, l := range all {
			if b = rpc.AppendNumbers(b, l.ID.Number, l.ID.Nonce); l.Alive {
				b = rpc.AppendNumbers(append(b, 1), uint64(l.TTL), uint64(l.Left), l.Lost)
			} else {
				b = append(b, 0, byte(l.Refusal))
			}
		}
		return b
	},
	Decode: func(d *rpc.Decoder) (all []leader.Lease) {
		for d.More() {
			l := leader.Lease{ID: sessionID(d), Alive: d.Byte() != 0}
			if l.Alive {
				l.TTL, l.Left, l.Lost = time.Duration(d.Number()), time.Duration(d.Number()), d.Number()
			} else {
				l.Refusal = gate.Code(d.Byte())
			}
			all = append(all, l)
		}
		return all
	},
}

func sessionID(d *rpc.Decoder) gate.SessionID {
	return gate.SessionID{Number: d.Number(), Nonce: d.Number()}
}

var memberID = rpc.Codec[raft.ServerID]{
	Append: func(b []byte, id raft.ServerID) []byte { return append(b, id...) },
	Decode: func(d *rpc.Decoder) raft.ServerID { return raft.ServerID(d.Rest()) },
}

// A leader that cannot read an operation runs an older release.
var (
	memberOp      = wholeMessage(fsm.AppendMemberOp, fsm.DecodeMemberOp, env.ErrInvalid)
	memberResult  = byValue(wholeMessage(fsm.AppendMemberResult, fsm.DecodeMemberResult, env.ErrMalformed))
	accessCommand = wholeMessage(fsm.AppendAccessCommand, fsm.DecodeAccessCommand, env.ErrInvalid)
	accessResult  = byValue(wholeMessage(fsm.AppendAccessResult, fsm.DecodeAccessResult, env.ErrMalformed))
)

// Attempt is the tag of a command, and the term for which it is meant.
type Attempt struct {
	Term uint64
	Tag  batcher.Tag
}

// AttemptCodec encodes an Attempt, also at the start of a batch of forwarded commands.
var AttemptCodec = rpc.Codec[Attempt]{
	Append: func(b []byte, a Attempt) []byte { return rpc.AppendNumbers(b, a.Term, a.Tag.Origin, a.Tag.Number) },
	Decode: func(d *rpc.Decoder) Attempt {
		return Attempt{d.Number(), batcher.Tag{Origin: d.Number(), Number: d.Number()}}
	},
}

// The first byte of a shortage.
const memoryShort, memoryFull = 1, 2

var shortage = rpc.Codec[leader.Shortage]{
	Append: func(b []byte, s leader.Shortage) []byte {
		if s.IsFull {
			return append(append(b, memoryFull), s.Member...)
		}
		return append(append(b, memoryShort), s.Member...)
	},
	Decode: func(d *rpc.Decoder) leader.Shortage {
		s := leader.Shortage{IsFull: d.Byte() == memoryFull, Member: string(d.Rest())}
		if len(s.Member) > env.MaxIDBytes {
			d.Fail()
		}
		return s
	},
}

// wholeMessage returns a Codec for a value that package fsm encodes. Its errors wrap unreadable.
func wholeMessage[T any](add func([]byte, T) []byte, decode func([]byte) (T, error), unreadable error) rpc.Codec[T] {
	return rpc.Codec[T]{Append: add, Decode: func(d *rpc.Decoder) T {
		value, err := decode(d.Rest())
		if err != nil {
			d.Err = fmt.Errorf("%w: %v", unreadable, err)
		}
		return value
	}}
}

func byValue[T any](c rpc.Codec[*T]) rpc.Codec[T] {
	return rpc.Codec[T]{
		Append: func(b []byte, value T) []byte { return c.Append(b, &value) },
		Decode: func(d *rpc.Decoder) (value T) {
			if decoded := c.Decode(d); d.Err == nil {
				value = *decoded
			}
			return value
		},
	}
}
