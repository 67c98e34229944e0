package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockd/api"
	"lockd/transport/httpapi"
)

func TestTheNodeAnswersOnlyForNamesThatItKnows(t *testing.T) {
	hosts := func(c *httpapi.Config) { c.Hosts = append(c.Hosts, "*.locks.test") }
	withConfig(t, hosts, func(t *testing.T, h *harness) {
		for _, path := range []string{"/v1/keys", "/v1/stream", "/v1/events", "/v1/status", "/v1/nonsense"} {
			for host, known := range map[string]bool{
				"127.0.0.1": true, "10.0.0.1:80": true, "[::1]:7410": true, "localhost": true, "LocalHost:1": true,
				"example.com": true, "Example.com.:7410": true, "a.locks.test": true, "": true,
				"lockd": true, "lockd_nodes:7410": true,
				"evil.test": false, "locks.test": false, "a.b.locks.test": false, "127.0.0.1.evil.test:7410": false,
				"localhost.evil.test": false, "n1.example.com": false,
			} {
				request := httptest.NewRequestWithContext(t.Context(), http.MethodHead, path, nil)
				request.Host = host
				if path == "/v1/stream" {
					request.Method = http.MethodGet
					request.Header.Set("Upgrade", "websocket")
				}
				recorder := httptest.NewRecorder()
				h.server.ServeHTTP(recorder, request)
				refused := recorder.Code == http.StatusForbidden && strings.Contains(recorder.Body.String(), "--allow-host")
				if refused == known {
					t.Errorf("%s of %q: %d %s", path, host, recorder.Code, recorder.Body)
				}
			}
		}
	})
}

func TestAPageOfTheSameOriginMayChangeLocks(t *testing.T) {
	const body = `{"key":"k","run_id":"r","ttl":"1m"}`
	withNode(t, func(t *testing.T, h *harness) {
		for _, c := range []struct {
			origin, host string
			same         bool
		}{
			{"https://example.com", "example.com:443", true},
			{"https://example.com:443", "example.com", true},
			{"http://example.com", "example.com:80", true},
			{"http://Example.com:7410", "example.com:7410", true},
			{"http://[::1]:7410", "[::1]:7410", true},
			{"http://example.com", "example.com:7410", false},
			{"http://localhost:3000", "localhost:7410", false},
			{"http://evil.test", "example.com", false},
			{"null", "example.com", false},
		} {
			request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/keys/acquire", strings.NewReader(body))
			request.Host = c.host
			request.Header.Set("Origin", c.origin)
			recorder := httptest.NewRecorder()
			h.server.ServeHTTP(recorder, request)
			if recorder.Code == 200 != c.same || !c.same && !strings.Contains(recorder.Body.String(), string(api.CodeForbidden)) {
				t.Errorf("%s to %s: %d %s", c.origin, c.host, recorder.Code, recorder.Body)
			}
		}
	})
}
