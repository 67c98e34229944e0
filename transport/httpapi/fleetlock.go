package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

// This file serves FleetLock (https://coreos.github.io/zincati/development/fleetlock/protocol/). A slot
// must outlast the reboot, so it is a persistent hold. Zincati reboots after any 2xx, so a request never
// waits: it would get a 202.

const (
	fleetLockPrefix = "/v1/fleetlock/"
	fleetLockHeader = "Fleet-Lock-Protocol"
	// fleetLockClient is the name of the client in the holds. Zincati sends no User-Agent.
	fleetLockClient = readmodel.FleetLockClient
)

var (
	// fleetLockBase matches the part of the path that the operator chooses. A client that resolves its
	// path against a base URL without a final slash drops the last segment. With this order that is an
	// error, and not another reference.
	fleetLockBase  = regexp.MustCompile(`^(.+)/limit/([0-9]+)$`)
	fleetLockGroup = regexp.MustCompile(`^[a-zA-Z0-9.-]+$`)
)

// fleetLockError is the form in which FleetLock clients expect a problem.
type fleetLockError struct {
	Kind  api.Code `json:"kind"`
	Value string   `json:"value"`
}

func (x *exchange) isFleetLock() bool { return strings.HasPrefix(x.r.URL.Path, fleetLockPrefix) }

// rebootSlot is what a FleetLock request is about.
type rebootSlot struct {
	// name is the reference of the base URL, with the machine's group as one more segment.
	name    gate.Name
	limit   uint32
	machine string
}

// readRebootSlot ignores unknown fields, because the protocol is not ours.
func (r *request) readRebootSlot(header http.Header) rebootSlot {
	if header.Get(fleetLockHeader) != "true" {
		r.refuseField("fleet-lock-protocol", "is missing; send this header with the value true")
	}
	ref, limit := r.readFleetLockBase()
	var body struct {
		Params struct {
			ID    string `json:"id"`
			Group string `json:"group"`
		} `json:"client_params"`
	}
	if err := api.Unmarshal(r.body, &body); err != nil {
		r.refuseField("body", `is not FleetLock's; send {"client_params":{"id":"…","group":"…"}}`)
	}
	id, group := body.Params.ID, body.Params.Group
	r.checkName("client_params.id", id, gate.CheckRun(id))
	if !fleetLockGroup.MatchString(group) || group == "." || group == ".." {
		r.refuseField("client_params.group", fmt.Sprintf(
			`is %.40q; send letters, digits, "." and "-", but not "." or ".." alone`, group))
	}
	return rebootSlot{name: r.ref("ref", ref.Text+"/"+group), limit: limit, machine: id}
}

func (r *request) readFleetLockBase() (ref gate.Name, limit uint32) {
	base, err := url.PathUnescape(r.arg)
	parts := fleetLockBase.FindStringSubmatch(base)
	if err != nil || parts == nil {
		r.refuseField("base_url", "must end in "+fleetLockPrefix+"REF/limit/N/, with the final slash")
		return gate.Name{}, 0
	}
	n, err := strconv.ParseUint(parts[2], 10, 32)
	if err != nil || n < 1 || n > gate.MaxLimit {
		r.refuseField("limit", fmt.Sprintf("is %.40s; send a value from 1 to %d", parts[2], gate.MaxLimit))
	}
	return r.ref("ref", parts[1]), uint32(n)
}

func (h *adapter) preReboot(x *exchange, r *request) *api.Problem {
	slot := r.readRebootSlot(x.r.Header)
	acquire := &gate.Acquire{
		Run: slot.machine, Wants: []gate.Want{{Name: slot.name}}, Reason: "reboot",
		Client: gate.Client{Name: fleetLockClient, Host: r.who.Address, Address: r.share()},
	}
	if slot.limit > 1 {
		acquire.Limit, acquire.Wants[0].Mode = slot.limit, gate.Shared
	}
	op := r.command(gate.Reference, acquire, "", new(api.Once))
	if r.problem != nil {
		return r.problem
	}
	var response operation.Response
	switch reply, p := h.executor.Do(x.r.Context(), &op); {
	case p != nil:
		response = operation.Refusal(p)
	case reply.Result.Code == gate.Acquired:
		return x.send(slotHeld(reply.Index, slot))
	case reply.Result.Code == gate.Occupied:
		response = operation.Refusal(noFreeSlot(slot, reply.Result.Conflicts))
		response.Index = reply.Index
	default:
		response = h.executor.Result(&op, reply)
	}
	if response.Status == http.StatusConflict || response.Status == http.StatusBadRequest {
		response = h.unlessHeld(x.r.Context(), r, slot, response)
	}
	return x.send(response)
}

// unlessHeld returns refusal unless the machine holds a slot already. If the limit in its URL has changed
// since the grant, the repeat can be refused as an upgrade or as a lower limit.
func (h *adapter) unlessHeld(
	ctx context.Context, r *request, slot rebootSlot, refusal operation.Response,
) operation.Response {
	var run api.RunState
	response := h.read(ctx, r, readmodel.Query{Op: readmodel.OpRun, Text: slot.machine, Limit: api.MaxListed}, &run)
	if response.Status != http.StatusOK {
		return response
	}
	if slices.ContainsFunc(run.Holds, func(h api.NamedHold) bool { return h.Ref == slot.name.Text }) {
		return slotHeld(response.Index, slot)
	}
	return refusal
}

// steadyState succeeds without a hold, too: Zincati calls it at each start.
func (h *adapter) steadyState(x *exchange, r *request) *api.Problem {
	slot := r.readRebootSlot(x.r.Header)
	op := r.releaseRef(slot.name, slot.machine)
	switch reply, p := h.do(x, r, &op); {
	case p != nil:
		return p
	case reply.Result.Code == gate.NotHeld:
		return x.send(unlocked(reply.Index))
	default:
		return x.send(h.executor.Result(&op, reply))
	}
}

func slotHeld(index uint64, slot rebootSlot) operation.Response {
	return operation.Response{Status: http.StatusOK, Index: index, Body: api.Done{
		Detail: fmt.Sprintf("%s holds a slot of %s", slot.machine, slot.name.Text),
	}}
}

// noFreeSlot names a holder, because the detail is all that Zincati logs.
func noFreeSlot(slot rebootSlot, conflicts []gate.Conflict) *api.Problem {
	why := "others wait for it, or it is blocked for a while"
	if len(conflicts) > 0 && len(conflicts[0].Holders) > 0 && conflicts[0].Holders[0].Run != "" {
		h := &conflicts[0].Holders[0]
		why = fmt.Sprintf("run %q holds %s", h.Run, h.Name.Text)
	}
	if len(conflicts) > 0 && len(conflicts[0].Freezes) > 0 {
		f := &conflicts[0].Freezes[0]
		why = fmt.Sprintf("%s is frozen (%s)", f.Name.Text, f.Reason)
	}
	return api.NewProblem(api.CodeOccupied, fmt.Sprintf(
		"%s has no free slot: %s; see `lockctl why %[1]s`", slot.name.Text, why))
}
