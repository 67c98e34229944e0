package httpapi

import (
	"crypto/rand"
	"strings"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

func setFreeze(r *request) operation.Operation {
	var b api.FreezeSet
	r.read(&b)
	op := &gate.SetFreeze{Name: r.ref("ref", b.Ref), ID: r.freezeID(b.ID), Reason: b.Reason, For: time.Duration(b.For)}
	if op.ID == "" {
		op.ID = strings.ToLower(rand.Text()[:8])
	}
	if op.Reason == "" {
		r.refuseField("reason", "is missing; say why, for the waiting jobs")
	}
	r.checkText("reason", op.Reason, gate.MaxReasonBytes)
	checkRange(r, "for", op.For, time.Second, gate.MaxHoldFor)
	op.Client = r.caller()
	if b.Client != nil {
		op.Client = r.client(b.Client)
	}
	return r.command(gate.Reference, op, "", new(api.Once))
}

func removeFreeze(r *request) operation.Operation {
	var b api.FreezeRemove
	r.read(&b)
	op := &gate.Unfreeze{Name: r.ref("ref", b.Ref), ID: r.freezeID(b.ID), All: b.All}
	if op.All && op.ID != "" {
		r.refuseField("all", "cannot be combined with id; send one of the two")
	}
	return r.command(gate.Reference, op, "", new(api.Once))
}

// freezeID refuses an id that was sent empty, as by an unset variable: it would remove another user's freeze.
func (r *request) freezeID(id string) string {
	if r.has("id") {
		r.checkName("id", id, gate.CheckRun(id))
	}
	return id
}

func listFreezes(r *request) operation.Operation {
	q := readmodel.Query{Op: readmodel.OpFreezes, After: asInJSON(r.params.Get("after")), Limit: r.pageSize()}
	if _, _, ok := readmodel.ParseFreezeCursor(q.After); !ok {
		r.refuseField("after", "is not a valid cursor; use next from the previous page")
	}
	if r.params.Has("ref") {
		q.Text = r.ref("ref", r.params.Get("ref")).Text
	}
	return r.ask(q)
}

func getWork(r *request) operation.Operation {
	name := r.ref("ref", r.params.Get("ref"))
	return r.ask(readmodel.Query{Op: readmodel.OpWork, Kind: name.Kind, Text: name.Text})
}
