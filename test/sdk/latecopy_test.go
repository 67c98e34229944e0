package sdk

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/client"
)

// The proxy keeps the first acquire. It passes on the keepalives of that session and drops their
// responses, so the session is over for the client and lives in the cluster.
func TestALateCopyFromALostSessionTakesNothing(t *testing.T) {
	var mu sync.Mutex
	var late []byte
	var lost string
	var node http.Handler
	address := behind(t, func(next http.Handler) http.HandlerFunc {
		node = next
		return func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			isAcquire := r.URL.Path == "/v1/locks/acquire"
			mu.Lock()
			if isAcquire && late == nil {
				_, rest, _ := strings.Cut(string(body), `"session":"`)
				lost, _, _ = strings.Cut(rest, `"`)
				late = body
			}
			isLost := lost != "" && strings.Contains(r.URL.Path+string(body), lost)
			mu.Unlock()
			switch {
			case !isLost || strings.HasSuffix(r.URL.Path, "/release"):
				next.ServeHTTP(w, r)
				return
			case strings.HasSuffix(r.URL.Path, "/keepalive"):
				next.ServeHTTP(httptest.NewRecorder(), r)
			}
			http.Error(w, "dropped", http.StatusBadGateway)
		}
	})
	c := must[*client.Client](t)(client.New(client.Config{Addrs: []string{address}, PlainHTTP: true, TTL: 4 * time.Second}))
	t.Cleanup(func() { closeNow(t, c) })
	release(t, must[*client.Guard](t)(c.AcquireKey(within(t), "late/opens the session")))
	guard := must[*client.Guard](t)(c.Lock(within(t), "late/copy", client.WithRun("late")))
	defer release(t, guard)

	mu.Lock()
	again := httptest.NewRequest(http.MethodPost, address+"/v1/locks/acquire", bytes.NewReader(late))
	mu.Unlock()
	again.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	if node.ServeHTTP(response, again); !strings.Contains(response.Body.String(), "stale_request") {
		t.Errorf("the late copy was answered with %d %s", response.Code, response.Body)
	}
}
