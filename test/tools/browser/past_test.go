package browser

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"lockd/api"
	node "lockd/cluster"
	"lockd/cluster/raftstore"
	"lockd/test/real"
	"lockd/transport/httpapi"
)

const day = 24 * time.Hour

// pastNode is a real node in this process whose clock starts in the past. A test moves the clock forward between
// requests, and so makes the history of a week in seconds.
type pastNode struct {
	t       *testing.T
	url     string
	handler http.Handler
	behind  atomic.Int64
}

const pastNodeID = "n1-00000001"

func newPastNode(t *testing.T, ago time.Duration) *pastNode {
	n := startPastNode(t, ago, emptyStores())
	n.awaitOK("/readyz")
	return n
}

func emptyStores() *raftstore.Stores {
	store := raft.NewInmemStore()
	return &raftstore.Stores{Log: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore()}
}

func startPastNode(t *testing.T, ago time.Duration, stores *raftstore.Stores) *pastNode {
	n := &pastNode{t: t}
	n.moveTo(ago)
	config := node.DefaultConfig()
	config.ID, config.Voters = pastNodeID, []string{pastNodeID}
	config.ClientURL = "http://n1.test"
	_, config.Transport = raft.NewInmemTransport(pastNodeID)
	config.Stores = stores
	config.Clock, config.Reader = n.now, httpapi.NewReader(n.now)
	config.OnFatal = func(err error) { t.Error(err) }
	started, err := node.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = started.Shutdown(context.Background()) })

	apiConfig := httpapi.DefaultConfig()
	apiConfig.Node, apiConfig.NodeName = started, "n1"
	apiConfig.Clock = n.now
	server, err := httpapi.New(apiConfig)
	if err != nil {
		t.Fatal(err)
	}
	listener := httptest.NewServer(server)
	t.Cleanup(func() {
		server.Drain()
		listener.Close()
		server.Close()
	})
	n.url, n.handler = listener.URL, server
	return n
}

func (n *pastNode) awaitOK(path string) {
	real.Await(n.t, patience, path, func() bool { return n.send("GET", path, "").Code == http.StatusOK })
}

func (n *pastNode) now() time.Time { return time.Now().Add(-time.Duration(n.behind.Load())) }

// moveTo sets the clock to that long ago. It must not move backwards.
func (n *pastNode) moveTo(ago time.Duration) { n.behind.Store(int64(ago)) }

func (n *pastNode) send(method, path, body string) *httptest.ResponseRecorder {
	request, response := httptest.NewRequest(method, n.url+path, strings.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Content-Type", api.ContentJSON)
	n.handler.ServeHTTP(response, request)
	return response
}

// post sends a request that must not be refused. Its body is a format.
func (n *pastNode) post(path, body string, args ...any) []byte {
	n.t.Helper()
	response := n.send("POST", path, fmt.Sprintf(body, args...))
	if response.Code >= http.StatusBadRequest {
		n.t.Fatalf("%s: %s", path, response.Body)
	}
	return response.Body.Bytes()
}

// job is a run with a session of its own.
type job struct {
	node              *pastNode
	ref, run, session string
}

// start takes ref or joins its queue. fields are more fields of the request.
func (n *pastNode) start(ref, run, fields string) *job {
	n.t.Helper()
	var session api.SessionOpened
	opened := n.post("/v1/sessions", `{"ttl":"24h","client":{"name":"ci","host":"runner-3"}}`)
	_ = api.Unmarshal(opened, &session) // or the acquire fails
	n.post("/v1/locks/acquire", `{"ref":%q,"run_id":%q,"session":%q,"wait":"24h","poll":"0s"%s}`,
		ref, run, session.ID, fields)
	return &job{n, ref, run, session.ID}
}

// granted returns the reference that the job holds, or "".
func (j *job) granted() string {
	var state api.RunState
	_ = api.Unmarshal(j.node.send("GET", "/v1/runs/"+j.run+"?consistency=stale", "").Body.Bytes(), &state)
	if len(state.Holds) == 0 {
		return ""
	}
	return state.Holds[0].Ref
}

// finish releases the hold. An empty failure is a success.
func (j *job) finish(failure string) {
	j.node.t.Helper()
	outcome := `"success":true`
	if failure != "" {
		outcome = fmt.Sprintf(`"failure":%q`, failure)
	}
	j.node.post("/v1/locks/release", `{"ref":%q,"run_id":%q,"session":%q,%s}`, j.ref, j.run, j.session, outcome)
	j.cancel()
}

func (j *job) cancel() { j.node.send("DELETE", "/v1/sessions/"+j.session, "") }
