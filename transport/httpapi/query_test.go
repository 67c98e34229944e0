package httpapi_test

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

// wrappedNode encodes its queries, as a follower does.
type wrappedNode struct{ *cluster.Node }

func (n wrappedNode) SubmitQueries(ctx context.Context, queries []cluster.Query, done answerFunc) {
	for nth, q := range queries {
		answer, index, err := n.Read(ctx, q.Encode())
		done(nth, answer, index, err)
	}
}

func TestTheLeaderAnswersItsOwnQueriesWithoutEncodingThemAndAlike(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		config := httpapi.DefaultConfig()
		config.Node, config.NodeName, config.Hosts = wrappedNode{h.node}, "n1", []string{"example.com"}
		server, err := httpapi.New(config)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		wrapped := *h
		wrapped.server = server
		session := h.open("1m")
		h.post("/v1/keys/acquire", `{"key":"\ud83d\ude00","run_id":"r","session":"`+session+`"}`).is(200)
		h.post("/v1/locks/acquire", `{"ref":"a/b","persistent":true,"run_id":"r"}`).is(200)
		for _, path := range []string{
			"/v1/keys", "/v1/locks/a/b", "/v1/locks/a/b?after=9-0-0",
			"/v1/history?key=k", "/v1/breaks", "/v1/runs/r", "/v1/runs/r?after=key:%ff", "/v1/sessions",
			"/v1/sessions/" + session, "/v1/access", "/v1/can?verb=lock&key=k", "/v1/users", "/v1/users/%ff%fe",
		} {
			ask := func(h *harness) *answer {
				if strings.HasPrefix(path, "/v1/users") {
					return h.local(http.MethodGet, path, "")
				}
				return h.get(path)
			}
			before := h.decoded.Load()
			direct, encoded := ask(h), ask(&wrapped)
			if direct.status != encoded.status || !bytes.Equal(direct.body, encoded.body) {
				t.Errorf("%s: %d %s, but encoded %d %s", path, direct.status, direct.body, encoded.status, encoded.body)
			}
			if n := h.decoded.Load() - before; n != 1 {
				t.Errorf("%s: %d queries were decoded, want only that of the wrapped node", path, n)
			}
		}
	})
}

// countingReader is the API's reader. It counts the queries, but not the empty ones of CatchUp.
func countingReader(decoded *atomic.Int32) cluster.Reader {
	read := httpapi.NewReader(time.Now)
	return func(view *gate.View, index uint64, lease func(gate.SessionID) (time.Duration, bool), query []byte) []byte {
		if len(query) > 0 {
			decoded.Add(1)
		}
		return read(view, index, lease, query)
	}
}

// Otherwise a client that hangs up at once could fill the node's queue of queries, at the cost of all others.
func TestAQueryCountsAgainstItsClientUntilTheNodeIsDoneWithIt(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		limits, err := admission.New(admission.Config{
			MaxConnections: 100, PageBytes: 1 << 20, Logger: hclog.NewNullLogger(), Registry: prometheus.NewRegistry(),
		})
		if err != nil {
			t.Fatal(err)
		}
		client, proceed := new(admission.Client), make(chan struct{})
		free := func() (n int) {
			for ; ; n++ {
				permit, taken := limits.Reads.TryAcquire(client)
				if !taken {
					return n
				}
				defer permit.Release()
			}
		}
		// The node reads the clock while it answers.
		executor := operation.NewExecutor(h.node, limits, func() time.Time { <-proceed; return time.Now() })
		query := &readmodel.Query{Op: readmodel.OpCheck, Kind: gate.Key, Text: "k"}
		ctx, leave := context.WithTimeout(t.Context(), time.Second)
		defer leave()
		before := free()
		executor.Answer(ctx, &operation.Operation{Client: client, Query: query})
		during := free()
		close(proceed)
		synctest.Wait()
		if after := free(); during != before-1 || after != before {
			t.Errorf("free reads: %d at first, %d after the client has gone, %d at the end", before, during, after)
		}
	})
}
