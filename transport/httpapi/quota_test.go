package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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

// The streams of one client may take three eighths of the connections.
func TestANodeForFewConnectionsTakesFewStreams(t *testing.T) {
	withConfig(t, limitConnections(5), func(t *testing.T, h *harness) {
		s := h.serve()
		first, second := s.openStream(), s.openStream()
		_, answer, err := websocket.Dial(t.Context(), "ws://n1/v1/stream", &websocket.DialOptions{HTTPClient: s.client})
		if err == nil || answer == nil || answer.StatusCode != http.StatusTooManyRequests {
			t.Errorf("a third stream of one address: %v", err)
		}
		_, _ = first.conn.CloseNow(), second.conn.CloseNow()
	})
}

func TestANodeRenewsOnlySoManySessionsForOneClient(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		const most, waiter = 1000, `{"key":"k%d","run_id":"w%d","ttl":"1s","wait":"1h","poll":"0s"}`
		k := h.serve().openStream()
		defer k.conn.CloseNow()
		ask := func(id int, body string, want int) {
			t.Helper()
			k.send(fmt.Sprintf(`[{"id":%d,"path":"/v1/keys/acquire","body":%s}]`, id, body))
			k.is(uint64(id), want)
		}
		for key := range 2 { // a client has a tenth of each queue
			ask(9000+key, fmt.Sprintf(`{"key":"k%d","run_id":"holder","persistent":true}`, key), http.StatusOK)
		}
		for id := 1; id <= most; id++ {
			ask(id, fmt.Sprintf(waiter, id%2, id), http.StatusAccepted)
		}
		ask(most+1, fmt.Sprintf(waiter, 0, most+1), http.StatusTooManyRequests)
		for remote, want := range map[string]int{"127.0.0.1:1": http.StatusTooManyRequests, "10.0.0.2:1": http.StatusAccepted} {
			request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/keys/acquire", strings.NewReader(fmt.Sprintf(waiter, 0, 0)))
			request.RemoteAddr = remote
			recorder := httptest.NewRecorder()
			if h.aborts(recorder, request); recorder.Code != want {
				t.Errorf("%s by HTTP: %d, want %d", remote, recorder.Code, want)
			}
		}
		k.send(`[{"id":1,"cancel":true}]`)
		ask(most+2, fmt.Sprintf(waiter, 0, most+2), http.StatusAccepted)
	})
}

// slowReadNode holds reads and keepalives back until they are cancelled, and counts them.
type slowReadNode struct {
	*cluster.Node
	reads, keepalives *atomic.Int32
}

func (n slowReadNode) SubmitQueries(ctx context.Context, queries []cluster.Query, done answerFunc) {
	for nth, q := range queries {
		if !strings.Contains(string(q.Encode()), "check") {
			n.Node.SubmitQueries(ctx, []cluster.Query{q}, func(_ int, a []byte, i uint64, err error) { done(nth, a, i, err) })
			continue
		}
		n.reads.Add(1)
		context.AfterFunc(ctx, func() { done(nth, nil, 0, ctx.Err()) })
	}
}

func (n slowReadNode) Keepalive(ctx context.Context, _ gate.Caller, _ []gate.SessionID) ([]cluster.Lease, error) {
	n.keepalives.Add(1)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestOneClientHasOnlySoManyReadsAndKeepalivesInProgress(t *testing.T) {
	var reads, keepalives atomic.Int32
	withWrappedNode(t, func(n *cluster.Node) httpapi.Node { return slowReadNode{n, &reads, &keepalives} }, func(t *testing.T, h *harness) {
		k := h.serve().openStream()
		defer k.conn.CloseNow()
		ids := strings.Repeat(`"s1-0000000000000001",`, 999) + `"s1-0000000000000001"`
		for id := 1; id <= 200; id++ {
			k.send(fmt.Sprintf(`[{"id":%d,"path":"/v1/check","body":{"key":"k","token":1}}]`, id))
		}
		for id := 201; id <= 208; id++ {
			k.send(fmt.Sprintf(`[{"id":%d,"path":"/v1/sessions/keepalive","body":{"ids":[%s]}}]`, id, ids))
		}
		if synctest.Wait(); reads.Load() != 128 || keepalives.Load() != 4 {
			t.Errorf("%d reads and %d keepalives of 1000 sessions run, want 128 and 4", reads.Load(), keepalives.Load())
		}
	})
}

func TestAFleetOfOneUserHasAllItsKeepalivesInProgressAtOnce(t *testing.T) {
	var keepalives atomic.Int32
	wrap := func(n *cluster.Node) httpapi.Node { return slowReadNode{n, nil, &keepalives} }
	withWrappedNode(t, wrap, func(t *testing.T, h *harness) {
		k := h.serve().openStream()
		defer k.conn.CloseNow()
		for id := 1; id <= 1000; id++ {
			k.send(fmt.Sprintf(`[{"id":%d,"path":"/v1/sessions/s1-0000000000000001/keepalive"}]`, id))
		}
		if synctest.Wait(); keepalives.Load() != 1000 {
			t.Errorf("%d of 1000 keepalives wait for the leader", keepalives.Load())
		}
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
