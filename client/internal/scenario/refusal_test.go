package scenario

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockd/api"
	"lockd/client"
	"lockd/test/testenv"
)

// refuse makes the node refuse each request whose body contains text, with that detail.
func (w *world) refuse(text, detail string) {
	node := w.node
	w.node = http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the link has read it once
		if !strings.Contains(string(body), text) {
			r.Body = io.NopCloser(bytes.NewReader(body))
			node.ServeHTTP(response, r)
			return
		}
		empty := httptest.NewRecorder() // the node refuses the empty body, with the headers that the client expects
		node.ServeHTTP(empty, r)
		maps.Copy(response.Header(), empty.Header())
		response.Header().Del("Content-Length")
		response.WriteHeader(http.StatusBadRequest)
		check(w.t, json.NewEncoder(response).Encode(api.NewProblem(api.CodeInvalidRequest, detail)))
	})
}

func TestARefusedFieldFailsTheCallAndNamesTheUpgradeStep(t *testing.T) {
	const (
		finish     = "upgrade all nodes, then run `lockctl upgrade finish`"
		unknown    = `field "%s" is unknown; leave it out or correct its name`
		aboveLevel = "invalid command: %s needs level 7, and the cluster is at level 6; " + finish
	)
	for _, field := range []string{"limit", "outer_run_id", "failure", "unfinished"} {
		for detail, step := range map[string]string{unknown: "upgrade the cluster", aboveLevel: finish} {
			testenv.Bubble(t, func(t *testing.T) {
				w := newWorld(t)
				defer w.close()
				w.refuse(`"`+field+`"`, fmt.Sprintf(detail, field))
				own, _ := w.client("A")
				guard, err := own.Lock(t.Context(), "a", client.Limit(2), client.NestedIn("outer"))
				if err == nil {
					err = guard.Fail(t.Context(), context.Canceled)
				}
				if !errors.Is(err, client.ErrInvalidRequest) || !strings.HasSuffix(err.Error(), step) {
					t.Errorf("%s: the error is %v, want a refusal that ends with %q", field, err, step)
				}
			})
		}
	}
}
