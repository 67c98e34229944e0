package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi"
)

func TestOneAddressCanHaveHalfOfTheRequestsThatRun(t *testing.T) {
	// The node takes twice as many requests as connections.
	withConfig(t, limitConnections(3), func(t *testing.T, h *harness) {
		ctx, end := context.WithCancel(t.Context())
		var running sync.WaitGroup
		ask := func(client, path string) int {
			request := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
			request.RemoteAddr = client
			recorder := httptest.NewRecorder()
			h.aborts(recorder, request)
			return recorder.Code
		}
		open := func(client string) {
			running.Go(func() { ask(client, "/v1/events") })
			synctest.Wait()
		}
		is := func(client string, want int) {
			t.Helper()
			if got := ask(client, "/livez"); got != want {
				t.Errorf("%s: %d, want %d", client, got, want)
			}
		}
		for _, port := range []string{"1", "2"} {
			open("10.0.0.1:" + port)
			open("[2001:db8::" + port + "]:1")
		}
		is("10.0.0.1:3", 200)
		open("10.0.0.1:3")
		is("10.0.0.1:4", 429)
		is("[2001:db8::ffff]:1", 200) // the same network
		open("[2001:db8::ffff]:1")
		is("10.0.0.2:1", 429) // that are all
		end()
		running.Wait()
		ctx = t.Context()
		is("10.0.0.1:4", 200)
	})
}

// The lock table counts what the clients of an address use, but not for those behind a proxy.
func TestTheAddressOfAClientReachesTheLockTable(t *testing.T) {
	proxy := func(c *httpapi.Config) { c.Proxies = httpapi.Proxies{netip.MustParsePrefix("10.1.0.0/16")} }
	withConfig(t, proxy, func(t *testing.T, h *harness) {
		for remote, want := range map[string]string{
			"10.0.0.9:5": "10.0.0.9", "10.1.2.3:5": "", "[::ffff:10.0.0.9]:5": "10.0.0.9", "[2001:db8:1:2:3:4:5:6]:5": "2001:db8:1:2::",
		} {
			body := `{"key":"` + remote + `","run_id":"r","ttl":"10s"}`
			request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://n1/v1/keys/acquire", strings.NewReader(body))
			request.Header.Set("Content-Type", api.ContentJSON)
			request.RemoteAddr = remote
			h.server.ServeHTTP(httptest.NewRecorder(), request)
			view, _, _, _ := h.node.Stale()
			holders := view.Lock(gate.Name{Kind: gate.Key, Text: remote}).Holders
			if len(holders) != 1 || holders[0].Client.Address != want {
				t.Errorf("%s: %+v, want the address %q", remote, holders, want)
			}
		}
	})
}

// Each stream can take four times the memory that a connection counts for.
func TestANodeForFewConnectionsTakesFewStreams(t *testing.T) {
	withConfig(t, limitConnections(16), func(t *testing.T, h *harness) {
		s := h.serve()
		first, second := s.openStream(), s.openStream()
		_, answer, err := websocket.Dial(t.Context(), "ws://n1/v1/stream", &websocket.DialOptions{HTTPClient: s.client})
		if err == nil || answer == nil || answer.StatusCode != http.StatusTooManyRequests {
			t.Errorf("a third stream of one address: %v", err)
		}
		_, _ = first.conn.CloseNow(), second.conn.CloseNow()
	})
}

// queueNode notes whose turn each command waits for.
type queueNode struct {
	*cluster.Node
	clients *[]string
}

func (n queueNode) Do(ctx context.Context, cmd *gate.Command) (*cluster.Reply, error) {
	*n.clients = append(*n.clients, cluster.ClientOf(ctx))
	return n.Node.Do(ctx, cmd)
}

func (n queueNode) Submit(ctx context.Context, cmds []*gate.Command, done func(int, *cluster.Reply, error)) {
	*n.clients = append(*n.clients, cluster.ClientOf(ctx))
	n.Node.Submit(ctx, cmds, done)
}

func TestTheNodeLearnsWhoseCommandsItQueues(t *testing.T) {
	var clients []string
	wrap := func(n *cluster.Node) httpapi.Node { return queueNode{n, &clients} }
	withWrappedNode(t, wrap, func(t *testing.T, h *harness) {
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/sessions", strings.NewReader(`{"ttl":"10s"}`))
		request.RemoteAddr = "10.0.0.1:1"
		request.Header.Set("Content-Type", "application/json")
		h.aborts(httptest.NewRecorder(), request)
		k := h.serve().openStream()
		k.send(`[{"id":1,"path":"/v1/sessions","body":{"ttl":"10s"}}]`)
		k.is(1, http.StatusCreated)
		if want := []string{"10.0.0.1", "127.0.0.1"}; !slices.Equal(clients, want) {
			t.Errorf("commands of %q, want %q", clients, want)
		}
		_ = k.conn.CloseNow()
	})
}
