package httpapi

import (
	"cmp"
	"net/http"
	"time"

	"lockd/api"
	"lockd/gate"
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

// readLockInfo ignores unknown fields, because Terraform's versions differ.
func (r *request) readLockInfo() (name gate.Name, info lockInfo) {
	if err := api.Unmarshal(r.body, &info); err != nil {
		r.refuseField("body", "is not Terraform's lock info; in place of force-unlock, use lockctl break")
	}
	r.checkName("ID", info.ID, gate.CheckRun(info.ID))
	r.checkText("Operation", info.Operation, gate.MaxReasonBytes)
	r.checkText("Who", info.Who, gate.MaxClientBytes)
	return r.ref("ref", r.params.Get("ref")), info
}

// terraformHandler answers a refused lock in the form that Terraform expects.
type terraformHandler struct{ executor *operation.Executor }

func (h *terraformHandler) lock(x *exchange, r *request) {
	name, info := r.readLockInfo()
	op := r.command(gate.Reference, &gate.Acquire{
		Run: info.ID, Wants: []gate.Want{{Name: name}}, Reason: info.Operation,
		Client: gate.Client{Name: "terraform", Host: info.Who, Address: r.share()},
	}, "", new(api.Once))
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	switch reply, p := h.executor.Do(x.r.Context(), &op); {
	case p != nil:
		x.refuse(p)
	case reply.Result.Code == gate.Occupied:
		x.write(http.StatusLocked, reply.Index, api.ContentJSON, operation.Marshal(holderInfo(reply.Result.Conflicts)))
	default:
		x.send(h.executor.Result(&op, reply))
	}
}

// holderInfo always has an ID: without one, Terraform ignores -lock-timeout.
func holderInfo(conflicts []gate.Conflict) lockInfo {
	if len(conflicts) == 0 || len(conflicts[0].Holders) == 0 {
		return lockInfo{ID: "(others wait)"}
	}
	h := conflicts[0].Holders[0]
	return lockInfo{
		ID: cmp.Or(h.Run, "(closed)"), Operation: h.Reason,
		Who: readmodel.Client(h.Client).Host, Created: readmodel.WallTime(h.At),
	}
}

func terraformUnlock(r *request) operation.Operation {
	name, info := r.readLockInfo()
	return r.command(gate.Reference, &gate.Release{Run: info.ID, Gives: []gate.Give{{Name: name}}}, "", new(api.Once))
}
