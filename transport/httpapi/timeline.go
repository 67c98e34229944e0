package httpapi

import (
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

func getTimeline(r *request) operation.Operation {
	q := readmodel.Query{
		Op: readmodel.OpTimeline, Kind: gate.Reference, Since: r.timeParam("since"), Until: r.timeParam("until"),
		Number: r.afterNumber(), Limit: r.pageSize(),
	}
	scope := api.Scope(r.params.Get("scope"))
	checkWord(r, "scope", scope, api.Node, api.Tree)
	if scope == api.Tree {
		q.Scope = gate.Tree
	}
	switch {
	case r.params.Has("key") && r.params.Has("ref"):
		r.refuseField("ref", "cannot be combined with key; send one of the two")
	case r.params.Has("key") && scope == api.Tree:
		r.refuseField("scope", "is for references; a key has nothing below it")
	case q.Until != 0 && q.Until < q.Since:
		r.refuseField("until", "is before since; send a later time")
	case r.params.Has("ref") || scope != api.Tree:
		name := r.keyOrRef(r.params.Get("key"), r.params.Get("ref"))
		q.Kind, q.Text = name.Kind, name.Text
	}
	return r.ask(q)
}

// timeParam returns zero only for a parameter that is absent.
func (r *request) timeParam(param string) gate.Wall {
	if !r.params.Has(param) {
		return 0
	}
	at, err := time.Parse(time.RFC3339, r.params.Get(param))
	if err != nil {
		r.refuseField(param, "is not a time; send one such as 2026-03-01T14:00:00Z, and a + in it as %2B")
	}
	return gate.Wall(max(1, at.UnixMilli()))
}
