package scenario

import (
	"bytes"
	"encoding/json"
	"errors"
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

func TestALimitIsDroppedOnlyIfTheClusterLacksLimits(t *testing.T) {
	const longWait, limit = `"wait":"8784h`, `"limit"`
	for _, c := range []struct{ cluster, text, detail, want string }{
		{"0.4.0", longWait, `field "wait" is 8784h0m0s; send a value from 0s to 24h0m0s`, "kept"},
		{"level 4", longWait, "invalid command: wait needs level 5, and the cluster is at level 4", "kept"},
		{"0.1.0", limit, `field "limit" is unknown; leave it out or correct its name`, "dropped"},
		{"0.2.0 at level 1", limit, "invalid command: it needs level 2, and the cluster is at level 1", "dropped"},
		{"level 1", limit, "invalid command: limit needs level 2, and the cluster is at level 1", "dropped"},
		{"any other refusal", limit, "the gateway dislikes this request", "refused"},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.close()
			w.refuse(c.text, c.detail)
			own, _ := w.client("A")
			got := "refused"
			if guard, err := own.Lock(t.Context(), "a", client.Shared(), client.Limit(2)); err == nil {
				got = map[uint32]string{0: "dropped", 2: "kept"}[w.read("a").Holders[0].Limit]
				check(t, guard.Release(t.Context()))
			}
			settle()
			if got != c.want || w.hasLogged("the limit is ignored") != (got == "dropped") {
				t.Errorf("%s: the limit is %s, want %s; the log has %q", c.cluster, got, c.want, w.log)
			}
		})
	}
}

func TestAFailureIsDroppedOnlyIfTheClusterLacksFailures(t *testing.T) {
	for detail, want := range map[string]error{
		`field "failure" is unknown; leave it out or correct its name`:          nil,
		"invalid command: failure needs level 3, and the cluster is at level 2": nil,
		"the gateway dislikes this request":                                     client.ErrInvalidRequest,
	} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.close()
			w.refuse(`"failure"`, detail)
			own, _ := w.client("A")
			guard, err := own.Lock(t.Context(), "a")
			check(t, err)
			if err := guard.Fail(t.Context(), errWork); !errors.Is(err, want) {
				t.Errorf("after %q, Fail returns %v, want %v", detail, err, want)
			}
		})
	}
}
