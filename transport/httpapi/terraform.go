package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/internal/cilog"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

// lockInfo is what the http backend of Terraform and OpenTofu sends to lock and to unlock, and what it
// expects of the holder (https://opentofu.org/docs/language/settings/backends/http/). It sends no
// keepalives, so the hold has no session.
type lockInfo struct {
	// ID is new for each command, and the same in its retries. It becomes the run.
	ID        string
	Operation string
	Who       string
	Created   time.Time
}

// isForced reports whether force-unlock sent info: it knows only the ID. Any other unlock repeats the
// body of its lock.
func (info *lockInfo) isForced() bool { return info.Operation == "" }

// escapedInfo returns info for a refusal, which Terraform prints into the log of a CI job. Terraform's own IDs are
// UUIDs, so they stay the same.
func escapedInfo(info lockInfo) lockInfo {
	info.ID, info.Operation, info.Who = cilog.Escape(info.ID), cilog.Escape(info.Operation), cilog.Escape(info.Who)
	return info
}

// terraformClient is the name of the client in Terraform's holds.
const terraformClient = readmodel.TerraformClient

// readLockInfo ignores unknown fields, because Terraform's versions differ.
func (r *request) readLockInfo() (name gate.Name, info lockInfo) {
	if err := api.Unmarshal(r.body, &info); err != nil {
		r.refuseField("body", "is not Terraform's lock info; if your force-unlock sends none, use lockctl break")
	}
	r.checkName("ID", info.ID, gate.CheckRun(info.ID))
	r.checkText("Operation", info.Operation, gate.MaxReasonBytes)
	r.checkText("Who", info.Who, gate.MaxClientBytes)
	return r.ref("ref", r.params.Get("ref")), info
}

// adapter serves Terraform and FleetLock, each in the form that its clients expect.
type adapter struct{ executor *operation.Executor }

// do carries out the command that was read from r, unless r has a problem.
func (h *adapter) do(x *exchange, r *request, op *operation.Operation) (*cluster.Reply, *api.Problem) {
	if r.problem != nil {
		return nil, r.problem
	}
	return h.executor.Do(x.r.Context(), op)
}

func (h *adapter) lock(x *exchange, r *request) *api.Problem {
	name, info := r.readLockInfo()
	op := r.command(gate.Reference, &gate.Acquire{
		Run: info.ID, Wants: []gate.Want{{Name: name}}, Reason: info.Operation,
		Client: gate.Client{Name: terraformClient, Host: info.Who, Address: r.share()},
	}, "", new(api.Once))
	switch reply, p := h.do(x, r, &op); {
	case p != nil:
		return p
	case reply.Result.Code == gate.Occupied:
		holder := operation.Marshal(escapedInfo(holderInfo(reply.Result.Conflicts)))
		return x.write(http.StatusLocked, reply.Index, api.ContentJSON, holder)
	default:
		return x.send(h.executor.Result(&op, reply))
	}
}

// holderInfo always has an ID: without one, Terraform ignores -lock-timeout.
func holderInfo(conflicts []gate.Conflict) lockInfo {
	if len(conflicts) > 0 && len(conflicts[0].Freezes) > 0 {
		f := &conflicts[0].Freezes[0]
		id := "(" + f.Name.Text + " is frozen)"
		if len(id) > gate.MaxRunBytes {
			id = "(frozen)"
		}
		return lockInfo{
			ID: id, Operation: f.Reason,
			Who: cmp.Or(f.User.Name(), f.Client.Host), Created: readmodel.WallTime(f.Since),
		}
	}
	if len(conflicts) == 0 || len(conflicts[0].Holders) == 0 {
		return lockInfo{ID: "(others wait)"}
	}
	h := conflicts[0].Holders[0]
	return lockInfo{
		ID: cmp.Or(h.Run, "(closed)"), Operation: h.Reason,
		Who: readmodel.Client(h.Client).Host, Created: readmodel.WallTime(h.At),
	}
}

// terraformRelease is the unlock of a stream, which is a plain release.
func terraformRelease(r *request) operation.Operation {
	name, info := r.readLockInfo()
	return r.releaseRef(name, info.ID)
}

func (r *request) releaseRef(name gate.Name, run string) operation.Operation {
	op := &gate.Release{Run: run, Gives: []gate.Give{{Name: name}}, Claim: gate.NoClaim}
	return r.command(gate.Reference, op, "", new(api.Once))
}

func (h *adapter) unlock(x *exchange, r *request) *api.Problem {
	name, info := r.readLockInfo()
	op := r.releaseRef(name, info.ID)
	switch reply, p := h.do(x, r, &op); {
	case p != nil:
		return p
	case reply.Result.Code == gate.NotHeld:
		return x.send(h.unlockNotHeld(x.r.Context(), r, name, &info, h.executor.Result(&op, reply)))
	default:
		return x.send(h.executor.Result(&op, reply))
	}
}

// unlockNotHeld returns the response to an unlock whose release was refused with notHeld. Terraform
// repeats an unlock whose response was lost, and fails unless it gets 200. But 200 also makes
// force-unlock report success, so a wrong ID must not get it while the state is locked.
func (h *adapter) unlockNotHeld(
	ctx context.Context, r *request, name gate.Name, info *lockInfo, notHeld operation.Response,
) operation.Response {
	// In this order, a hold that ends meanwhile is in at least one of the two.
	var state api.LockState
	var history api.History
	q := readmodel.Query{Op: readmodel.OpName, Kind: name.Kind, Text: name.Text, Limit: api.DefaultListed}
	read := h.read(ctx, r, q, &state)
	if read.Status == http.StatusOK {
		q.Op = readmodel.OpHistory
		read = h.read(ctx, r, q, &history)
	}
	switch {
	case read.Status == http.StatusForbidden:
		return notHeld
	case read.Status != http.StatusOK:
		return read
	}
	if i := slices.IndexFunc(state.Holders, func(h api.Hold) bool { return h.RunID == info.ID }); i >= 0 {
		if hold := &state.Holders[i]; info.isForced() && hold.Client.Name == terraformClient {
			return h.breakHold(ctx, r, name, hold.Token)
		}
		return notHeld
	}
	if isUnlocked(info, &state, history.Endings) {
		return unlocked(read.Index)
	}
	return notHeld
}

// isUnlocked reports whether the unlock of an ID that holds nothing counts as done.
func isUnlocked(info *lockInfo, state *api.LockState, endings []api.Ending) bool {
	if i := slices.IndexFunc(endings, func(e api.Ending) bool { return e.RunID == info.ID }); i >= 0 {
		// A command that has gone on without its lock must learn of that.
		wasTakenAway := endings[i].End == api.WasBroken || endings[i].By != nil
		return !wasTakenAway || info.isForced()
	}
	isFree := state.HolderCount == 0 && len(state.CoveredBy) == 0 && len(state.Freezes) == 0
	mayBeForgotten := len(endings) == gate.MaxHistory && !info.isForced()
	return isFree || mayBeForgotten
}

// breakHold is force-unlock for the hold of another user.
func (h *adapter) breakHold(ctx context.Context, r *request, name gate.Name, token uint64) operation.Response {
	op := r.breakHold(&gate.Break{Name: name, Token: token, Reason: "force-unlock"}, nil, "", new(api.Once))
	switch reply, p := h.executor.Do(ctx, &op); {
	case p != nil:
		return operation.Refusal(p)
	case reply.Result.Code == gate.Broken:
		return unlocked(reply.Index, name.Text)
	case reply.Result.Code == gate.NotHeld:
		return unlocked(reply.Index)
	default:
		return h.executor.Result(&op, reply)
	}
}

// read makes a linearizable query as the caller. If the status is 200, it fills body.
func (h *adapter) read(ctx context.Context, r *request, q readmodel.Query, body any) operation.Response {
	op := r.ask(q)
	response, _ := h.executor.Answer(ctx, &op)
	if response.Status != http.StatusOK {
		return response
	}
	if err := api.Unmarshal(operation.Marshal(response.Body), body); err != nil {
		return operation.Refusal(api.NewProblem(api.CodeInternal, "the leader's response is malformed: "+err.Error()))
	}
	return response
}

func unlocked(index uint64, refs ...string) operation.Response {
	return operation.Response{
		Status: http.StatusOK, Index: index, Body: &api.LockReleased{Result: api.Released, Refs: refs},
	}
}
