package scenario

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"lockd/api"
	"lockd/cluster"
	"lockd/cluster/raftstore"
	"lockd/transport/httpapi"
)

// startNode starts a cluster of one node in memory, and returns its HTTP API once it serves.
func startNode(t *testing.T, host string) http.Handler {
	const id = "n1-00000000"
	config := cluster.DefaultConfig()
	config.ID, config.Voters, config.ClientURL = id, []string{id}, "http://"+host
	_, config.Transport = raft.NewInmemTransport(id)
	store := raft.NewInmemStore()
	config.Stores = &raftstore.Stores{Log: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore()}
	config.Reader = httpapi.NewReader(time.Now)
	config.OnFatal = func(err error) { t.Errorf("the node gave up: %v", err) }
	node, err := cluster.Start(config)
	check(t, err)
	t.Cleanup(func() { check(t, node.Shutdown(context.Background())) })

	apiConfig := httpapi.DefaultConfig()
	apiConfig.Node, apiConfig.NodeName, apiConfig.Hosts = node, "n1", []string{host}
	server, err := httpapi.New(apiConfig)
	check(t, err)
	t.Cleanup(server.Close)
	time.Sleep(10 * time.Second) // for the election
	return server
}

// link is the network between one client and its node. It is the listener and the handler of an
// HTTP server whose connections are pipes.
type link struct {
	t      *testing.T
	node   http.Handler
	conns  chan net.Conn
	closed chan struct{}

	mu sync.Mutex
	// faults are by kind of request.
	faults map[string]*fault
	// sent lists the kinds of the requests since the last call of takeSent, without keepalives.
	sent []string
}

// fault delays the next request of one kind, or drops or refuses all of them.
type fault struct {
	// action is "delay", "drop" or "refuse".
	action string
	// ofResponse lets the request through, and hits its response.
	ofResponse bool
	hit        bool
	delivered  chan struct{}
}

func newLink(t *testing.T, node http.Handler) *link {
	l := &link{t: t, node: node, conns: make(chan net.Conn), closed: make(chan struct{}), faults: map[string]*fault{}}
	server := &http.Server{Handler: l}
	go server.Serve(l)
	t.Cleanup(func() { check(t, server.Close()) })
	return l
}

func (l *link) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *link) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *link) Close() error {
	close(l.closed)
	return nil
}

func (l *link) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

func (l *link) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	if path.Base(r.URL.Path) == "release" && !statesOneOutcome(body) {
		l.t.Errorf("a release must state one outcome: %s", body)
	}
	f := l.record(kindOf(r, body))
	if f != nil && f.action == "refuse" {
		http.Error(w, "refused by a proxy", http.StatusForbidden)
		return
	}
	if f != nil && !f.ofResponse {
		f.wait(r)
		r = r.WithContext(context.WithoutCancel(r.Context())) // it arrives even if its sender has given up
	}
	response := httptest.NewRecorder()
	l.node.ServeHTTP(response, r)
	if f != nil && f.ofResponse {
		f.wait(r)
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the client notices a failure
}

// statesOneOutcome reports whether a release leaves the node nothing to infer. A cancellation with an error has both
// failure and unfinished.
func statesOneOutcome(body []byte) bool {
	var r api.LockRelease
	if json.Unmarshal(body, &r) != nil {
		return false
	}
	isNoSuccess := r.Failure != "" || r.Unfinished
	if r.Withdraw {
		return !r.Success && !isNoSuccess
	}
	return r.Success != isNoSuccess
}

// kindOf returns the word by which a scenario names r, or "" if it has none.
func kindOf(r *http.Request, body []byte) string {
	switch {
	case r.URL.Path == "/v1/runs" && r.Method == http.MethodGet:
		return "read"
	case r.URL.Path == "/v1/runs":
		return "release"
	case r.Method == http.MethodDelete:
		return "close"
	case r.Method == http.MethodGet || r.URL.Path == "/v1/sessions":
		return ""
	case bytes.Contains(body, []byte(`"withdraw":true`)):
		return "withdraw"
	}
	return path.Base(r.URL.Path)
}

// record notes a request, and returns the fault that hits it, or nil.
func (l *link) record(kind string) *fault {
	l.mu.Lock()
	defer l.mu.Unlock()
	if kind != "" && kind != "keepalive" {
		l.sent = append(l.sent, kind)
	}
	f := l.faults[kind]
	if f == nil || f.hit && f.action == "delay" {
		return nil
	}
	f.hit = true
	return f
}

// wait returns when a delayed message is delivered. It never returns for a dropped one.
func (f *fault) wait(r *http.Request) {
	if f.action == "drop" {
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}
	<-f.delivered
}

func (l *link) addFault(kind, action string, ofResponse bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults[kind] = &fault{action: action, ofResponse: ofResponse, delivered: make(chan struct{})}
}

// deliver removes a fault, and reports whether it has hit a message.
func (l *link) deliver(kind string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.faults[kind]
	if f == nil {
		return false
	}
	delete(l.faults, kind)
	close(f.delivered)
	return f.hit
}

// faultyKinds returns the kinds of requests that have a fault.
func (l *link) faultyKinds() (kinds []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind := range l.faults {
		kinds = append(kinds, kind)
	}
	return kinds
}

func (l *link) takeSent() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	sent := strings.Join(l.sent, ", ")
	l.sent = nil
	return sent
}
