package httpapi

import (
	"cmp"
	"fmt"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

func setResource(r *request) operation.Operation    { return r.changeResource(false) }
func removeResource(r *request) operation.Operation { return r.changeResource(true) }

func (r *request) changeResource(remove bool) operation.Operation {
	var b api.ResourceSet
	r.read(&b)
	labels, err := gate.ParseLabels(b.Labels)
	if remove && b.Labels != nil {
		r.refuseField("labels", "is not for a removal; set the resource with the labels that are to stay")
	} else if err != nil {
		r.refuseField("labels", "cannot be stored: "+err.Error())
	}
	op := &gate.SetResource{Resource: gate.Resource{Name: r.ref("ref", b.Ref), Labels: labels}, Remove: remove}
	r.setMerge(op, &b)
	if b.Expect != nil {
		op.SetsExpect, op.Expect = true, time.Duration(*b.Expect)
		if op.Expect != 0 {
			checkRange(r, "expect", op.Expect, time.Second, gate.MaxExpect)
		}
		if remove {
			r.refuseField("expect", "is not for a removal; set the resource with an expect of 0s")
		}
	}
	return r.command(gate.Reference, op, "", new(api.Once))
}

func (r *request) setMerge(op *gate.SetResource, b *api.ResourceSet) {
	switch {
	case b.Merge && op.Remove:
		r.refuseField("merge", "is not for a removal; set the resource with merge and unset")
	case len(b.Unset) > 0 && !b.Merge:
		r.refuseField("unset", "needs merge; without it, all labels are replaced")
	case len(b.Unset) > gate.MaxLabels:
		r.refuseField("unset", fmt.Sprintf("has more than %d entries; send fewer", gate.MaxLabels))
		return
	}
	op.Merge = b.Merge
	for _, key := range b.Unset {
		r.checkText("unset", key, gate.MaxKeyBytes)
		if _, isSet := b.Labels[key]; isSet {
			r.refuseField("unset", fmt.Sprintf("names %q, and so does labels; send it in one of the two", key))
		}
		op.Unset = op.Unset.With(key)
	}
}

func (r *request) selector(conditions []string) gate.Selector {
	selector, err := gate.ParseSelector(conditions)
	if err != nil {
		r.refuseField("where", "cannot be used: "+err.Error())
	}
	return selector
}

// setSelector makes op select resources, if the acquire asks for that.
func (r *request) setSelector(op *gate.Acquire, b *api.LockAcquire) {
	if b.Where == nil {
		return
	}
	op.Select, op.Any = r.selector(b.Where), cmp.Or(op.Any, 1)
	if b.Refs != nil || b.Scope == api.Tree || b.Extend {
		r.refuseField("where", "cannot be combined with refs, the scope tree or extend; "+
			"send the reference above the resources as ref")
	}
}

func listResources(r *request) operation.Operation {
	q := readmodel.Query{
		Op: readmodel.OpResources, Where: r.selector(r.params["where"]), State: api.Use(r.params.Get("state")),
		Search: r.nameParam("search"), After: r.nameParam("after"), Limit: r.pageSize(),
	}
	checkWord(r, "state", q.State, api.Free, api.InUse, api.OutOfService)
	if r.params.Has("ref") {
		q.Text = r.ref("ref", r.params.Get("ref")).Text
	}
	return r.ask(q)
}
