package httpapi_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/logdedupe"
	"lockd/transport/httpapi"
)

func TestRefusalsOfManyAddressesAndHostsLeaveAShortLog(t *testing.T) {
	var log bytes.Buffer
	var writing sync.Mutex
	configure := func(c *httpapi.Config) {
		c.MaxConnections = 1 // and so two requests
		c.Logger = logdedupe.New(&hclog.LoggerOptions{Output: &log, Mutex: &writing})
	}
	withConfig(t, configure, func(t *testing.T, h *harness) {
		ctx, cancel := context.WithCancel(t.Context())
		ask := func(client int, host string) int {
			request := httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/events", nil)
			request.RemoteAddr, request.Host = fmt.Sprintf("10.0.%d.%d:1", client/256, client%256), host
			recorder := httptest.NewRecorder()
			h.aborts(recorder, request)
			return recorder.Code
		}
		var running sync.WaitGroup
		for client := range 2 {
			running.Go(func() { ask(client, "n1") })
		}
		synctest.Wait()
		for client := range 3000 { // more than the logger counts messages
			host := fmt.Sprintf("%d.%s.test", client, strings.Repeat("x", 5000))
			if busy, unknown := ask(client, "n1"), ask(client, host); busy != 429 || unknown != 403 {
				t.Fatalf("statuses %d and %d", busy, unknown)
			}
		}
		cancel()
		running.Wait()
		time.Sleep(3 * time.Minute)
		writing.Lock()
		defer writing.Unlock()
		// Each of the two messages appears at once, and a minute later with its count.
		text := log.String()
		if strings.Count(text, "\n") != 4 || strings.Count(text, "repeated=2999") != 2 || len(text) > 2000 {
			t.Errorf("a log of %d bytes: %.3000s", len(text), text)
		}
	})
}
