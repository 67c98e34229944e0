package router

import (
	"context"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// ops lists all that a node may ask of the leader.
var ops = []interface{ handle(*Router, *rpc.Server) }{
	&Read, &readAll, &Refusal, &keepalive, &Transfer, &ChangeMembers, &ChangeUsers, &Fence, &ReportShortage,
}

// Read runs a query linearizably.
var Read = Op[replica.ReadRequest, replica.ReadResponse]{
	Method: method(rpc.KindRead, readRequest, readResponse),
	run:    (*leader.Term).Read,
}

// readAll runs several queries linearizably, but may leave out the last ones. Router.Submit asks it.
var readAll = Op[[]replica.ReadRequest, []replica.ReadResponse]{
	Method: method(rpc.KindReads, readRequests, readResponses),
	run:    (*leader.Term).ReadAll,
}

// Refusal asks whether the table refuses an acquire that is RefusableByRead.
var Refusal = Op[*gate.Command, batcher.Result]{
	Method: method(rpc.KindRefusal, refusalRequest, refusalResponse),
	run:    (*leader.Term).Refusal,
	serve: func(r *Router, t *leader.Term, ctx context.Context, cmd *gate.Command) (batcher.Result, error) {
		if r.replica.Validate(cmd) != nil || !cmd.RefusableByRead() {
			return batcher.Result{}, env.ErrNotApplied
		}
		return t.Refusal(ctx, cmd)
	},
}

// keepalive renews sessions. Router.Keepalive asks it.
var keepalive = Op[[]leader.Renewal, []leader.Lease]{
	Method: method(rpc.KindKeepalive, renewals, leases),
	run: func(t *leader.Term, ctx context.Context, ids []leader.Renewal) ([]leader.Lease, error) {
		return t.Keepalive(ctx, ids, 0)
	},
	// An expiry waits for the disks. The other sessions of the message must not wait with it.
	serve: func(r *Router, t *leader.Term, ctx context.Context, ids []leader.Renewal) ([]leader.Lease, error) {
		return t.Keepalive(ctx, ids, r.env.Timing.Stall)
	},
}

// Transfer passes leadership to a member, or to any if the id is empty.
var Transfer = Op[raft.ServerID, rpc.None]{
	Method: method(rpc.KindTransfer, memberID, rpc.NoContent),
	run: func(t *leader.Term, ctx context.Context, to raft.ServerID) (rpc.None, error) {
		return rpc.None{}, t.TransferOnRequest(ctx, to)
	},
	serve: func(r *Router, t *leader.Term, ctx context.Context, to raft.ServerID) (rpc.None, error) {
		if to != "" && !r.replica.IsMember(to) {
			return rpc.None{}, transferFailure("no such member")
		}
		if err := t.TransferOnRequest(ctx, to); err != nil {
			return rpc.None{}, transferFailure(err.Error())
		}
		return rpc.None{}, nil
	},
}

// transferFailure is an ErrTransferFailed with the reason for the node that asked.
type transferFailure string

func (e transferFailure) Error() string { return string(e) }
func (e transferFailure) Unwrap() error { return env.ErrTransferFailed }

// ChangeMembers applies an operation on the registry of members.
var ChangeMembers = Op[membership.Op, membership.Result]{
	Method: method(rpc.KindMembers, memberOp, memberResult),
	run: func(t *leader.Term, _ context.Context, op membership.Op) (membership.Result, error) {
		return t.ChangeMembers(op)
	},
}

// ChangeUsers applies a command for the registry of users.
var ChangeUsers = Op[*access.Command, access.Result]{
	Method: method(rpc.KindAccess, accessCommand, accessResult),
	run: func(t *leader.Term, _ context.Context, cmd *access.Command) (access.Result, error) {
		return t.ChangeUsers(cmd)
	},
}

// Fence has the leader of a term refuse this node's commands up to a tag.
var Fence = Op[Attempt, rpc.None]{
	Method: method(rpc.KindFence, AttemptCodec, rpc.NoContent),
	run: func(t *leader.Term, _ context.Context, last Attempt) (rpc.None, error) {
		return rpc.None{}, t.Fence(last.Term, last.Tag)
	},
}

// ReportShortage tells the leader that a member's memory is short.
var ReportShortage = Op[leader.Shortage, rpc.None]{
	Method: method(rpc.KindMemoryShort, shortage, rpc.NoContent),
	run: func(t *leader.Term, _ context.Context, s leader.Shortage) (rpc.None, error) {
		t.ReportShortage(s)
		return rpc.None{}, nil
	},
}

func method[Req, Resp any](kind byte, request rpc.Codec[Req], response rpc.Codec[Resp]) rpc.Method[Req, Resp] {
	return rpc.Method[Req, Resp]{Kind: kind, Request: request, Response: response}
}
