package httpapi_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockd/api"
)

func TestAGetWithABodyIsRefusedOnThePathOfACommand(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for _, path := range []string{
			"/v1/keys/acquire", "/v1/keys/release", "/v1/keys/break", "/v1/locks/acquire", "/v1/locks/release",
			"/v1/locks/downgrade", "/v1/locks/break", "/v1/locks/reset-build-number",
		} {
			for _, sent := range []string{path, path + "/"} {
				got := h.call(t.Context(), http.MethodGet, sent, "{}")
				got.problem(api.CodeMethodNotAllowed)
				if !strings.Contains(string(got.body), "use POST "+path+`"`) || got.header.Get("Allow") != "POST" {
					t.Errorf("%s: Allow %q: %s", sent, got.header.Get("Allow"), got.body)
				}
			}
			h.get(path).is(http.StatusOK)
		}
	})
}

func TestOnlyABodyOnThePathOfACommandMakesAGetWrong(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for _, c := range []struct {
			path, body string
			want       int
		}{
			{"/v1/locks/acquire", "{}", 405}, {"/v1/locks/acquire", "", 200}, {"/v1/locks/prod/acquire", "{}", 200},
			{"/v1/keys/downgrade", "{}", 200}, {"/v1/locks?ref=acquire", "{}", 200}, {"/v1/sessions", "{}", 200},
			{"/v1/terraform/lock?ref=a", "", 405}, {"/v1/fleetlock/a/limit/1/v1/pre-reboot", "", 405},
		} {
			withoutLength := io.MultiReader(strings.NewReader(c.body))
			request, response := httptest.NewRequest(http.MethodGet, c.path, withoutLength), httptest.NewRecorder()
			request.Header = h.header()
			h.aborts(response, request)
			if response.Code != c.want {
				t.Errorf("%+v: %d", c, response.Code)
			}
		}
	})
}

func TestAnAcquireThatARedirectHasMadeAGetIsLogged(t *testing.T) {
	log := logOf(t, func(h, _ *harness) {
		reader := h.user("reader", "read *")
		for _, path := range []string{"keys/acquire", "locks/acquire", "locks/release", "locks/prod/acquire"} {
			reader.get("/v1/" + path).is(http.StatusOK)
		}
	})
	if strings.Count(log, "has taken no lock") != 2 || !strings.Contains(log, "/v1/keys/acquire") {
		t.Error(log)
	}
}
