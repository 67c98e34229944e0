package httpapi_test

import (
	"net/http"
	"strings"
	"testing"

	"lockd/api"
)

// A redirect turns a POST into a GET.
func TestAGetIsRefusedOnThePathOfEveryCommand(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		commands := 0
		for _, route := range h.server.Routes() {
			path, isPost := strings.CutPrefix(route, "POST ")
			isList := path == "/v1/sessions" || path == "/v1/users"
			if !isPost || isList || strings.Contains(path, "fleetlock") { // FleetLock has errors of its own
				continue
			}
			commands++
			path = strings.NewReplacer("{id}", "s1-1", "{name}", "ci").Replace(path)
			got := h.get(path)
			got.problem(api.CodeMethodNotAllowed)
			if !strings.Contains(got.header.Get("Allow"), "POST") {
				t.Errorf("%s: Allow %q", path, got.header.Get("Allow"))
			}
		}
		if commands < 20 {
			t.Errorf("found only %d commands", commands)
		}
		h.get("/v1/locks/acquire/").is(http.StatusMethodNotAllowed).shows("redirect", "?ref=")
		h.call(t.Context(), http.MethodHead, "/v1/locks/acquire", "").is(http.StatusMethodNotAllowed)
	})
}

func TestAGuessAtARenewalOrAnOutcomeGetsTheRightOne(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for base, name := range map[string]string{"/v1/locks/": "ref", "/v1/keys/": "key"} {
			body := `{"` + name + `":"a","run_id":"r","error":"disk full"}`
			h.call(t.Context(), http.MethodPost, base+"renew", body).is(http.StatusMethodNotAllowed).shows("/keepalive")
			h.call(t.Context(), http.MethodPost, base+"release", body).is(http.StatusBadRequest).shows("failure")
		}
	})
}

func TestANameThatLooksLikeACommandCanStillBeRead(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.acquire(`"ref":"acquire","run_id":"r"`).is(200)
		h.get("/v1/locks?ref=acquire").is(200).shows(`"run_id":"r"`)
		for _, path := range []string{"/v1/keys?key=release", "/v1/locks/prod/acquire", "/v1/locks/acquire/x"} {
			h.get(path).is(200)
		}
	})
}
