package virtual

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/test/httpcall"
)

// answer is the result of one HTTP request. Its code is empty after success, and
// outcome_unknown if there was no answer.
type answer struct {
	httpcall.Response
	code api.Code
	sent time.Time
	from position
}

func (a *answer) ok() bool { return a.code == "" }

// isUndecided reports whether the client should repeat the request.
func (a *answer) isUndecided() bool {
	switch a.code {
	case api.CodeNoLeader, api.CodeOutcomeUnknown, api.CodeShuttingDown, api.CodeOverloaded, api.CodeInternal:
		return true
	}
	return a.Status == http.StatusAccepted
}

// mayBeApplied reports whether an undecided request may have changed the table.
func (a *answer) mayBeApplied() bool {
	return a.code == api.CodeOutcomeUnknown || a.code == api.CodeInternal || a.Status == http.StatusAccepted
}

// into decodes the body of a successful answer.
func (a *answer) into(w *world, v any) {
	if err := json.Unmarshal(a.Body, v); err != nil {
		w.violated("unreadable answer: %v: %s", err, a.Body)
	}
}

// send sends one request to one node.
func (w *world) send(node, method, path string, body any, limit time.Duration) *answer {
	a := &answer{sent: time.Now(), from: w.checker.begin(), code: api.CodeOutcomeUnknown}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	w.counters.operations.Add(1)
	a.Response = httpcall.Client{HTTP: w.http}.Do(ctx, method, "http://"+node+":80"+path, body)
	if a.Err != nil {
		if calm := w.healthySince(); limit >= requestLimit && ctx.Err() != nil && !calm.IsZero() && calm.Before(a.sent) {
			w.violated("%s %s through %s: no answer within %v, and nothing is broken", method, path, node, limit)
		}
		return a
	}
	a.code = ""
	if a.Status >= 400 {
		var p api.Problem
		a.into(w, &p)
		a.code = p.Code
		if strings.Contains(p.Detail, cluster.ErrTablesDiffer.Error()) {
			w.violated("%s grants nothing: %s", node, p.Detail)
		}
	}
	return a
}
