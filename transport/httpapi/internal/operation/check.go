package operation

import (
	"encoding/json/jsontext"
	"fmt"
	"net/http"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/readmodel"
)

// refuseStale turns the answer to a check of a stale token into an error, and returns other responses as they are.
// The caller's own node does that, so the response does not depend on the leader's release.
func refuseStale(q *readmodel.Query, a Response) Response {
	body, isJSON := a.Body.(jsontext.Value)
	if q.Op != readmodel.OpCheck || a.Status != http.StatusOK || !isJSON {
		return a
	}
	var checked api.Checked
	if err := api.Unmarshal(body, &checked); err != nil {
		return Refusal(api.NewProblem(api.CodeInternal, "the leader's response is malformed: "+err.Error()))
	}
	if checked.Valid {
		return a
	}
	p := api.NewProblem(api.CodeNotHeld, fmt.Sprintf("no hold on %s has the token %d, so stop the work that uses it",
		q.Text, q.Number))
	p.Result, p.Current, p.Highest = api.NotHeld, checked.Current, checked.Highest
	if q.Kind == gate.Key {
		p.Key = q.Text
	} else {
		p.Refs = []string{q.Text}
	}
	a.refuse(p)
	return a
}
