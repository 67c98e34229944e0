package clients

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockd/api"
	"lockd/client"
	"lockd/test/badnode"
	"lockd/test/real"
)

// javaCrowd is more calls than get a connection each, so some of them use a stream.
const javaCrowd = 48

// A javaTap passes TCP connections to a node. Unlike real.Proxy, it reads along, and an outage
// spares new connections.
type javaTap struct {
	// A connection drops all bytes once outages has grown.
	outages  atomic.Int32
	isProbed atomic.Bool

	mu sync.Mutex
	// queued contains, for each API token, the positions that the node has confirmed to requests with it.
	queued map[string]map[string]bool
}

var (
	tappedToken    = regexp.MustCompile(`Bearer (\S+)\r`)
	tappedPosition = regexp.MustCompile(`"position": ?(\d+)\D`)
)

// useJavaTap gives the next drivers one address, of a tap before the leader.
func (x *trial) useJavaTap() *javaTap {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	x.must(err)
	x.env = append(x.env, "LOCKD_ADDR=http://"+listener.Addr().String())
	tap := &javaTap{queued: map[string]map[string]bool{}}
	node := strings.TrimPrefix(x.Leader().URL, "http://")
	var running sync.WaitGroup
	x.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
	})
	running.Go(func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			running.Go(func() { tap.serve(x.Context(), near, node) })
		}
	})
	return tap
}

func (tap *javaTap) serve(ctx context.Context, near net.Conn, node string) {
	defer near.Close()
	defer context.AfterFunc(ctx, func() { _ = near.Close() })()
	far, err := net.Dial("tcp", node)
	if err != nil {
		return
	}
	outages := tap.outages.Load()
	var token string
	pass := func(to, from net.Conn) {
		defer to.Close()
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			if tap.outages.Load() == outages {
				tap.read(buffer[:n], &token)
				_, _ = to.Write(buffer[:n]) // the other direction notices a failure
			}
		}
	}
	var responses sync.WaitGroup
	responses.Go(func() { pass(near, far) })
	pass(far, near)
	responses.Wait()
}

// read inspects the bytes of a connection, and keeps the last API token of that connection in token.
func (tap *javaTap) read(chunk []byte, token *string) {
	if bytes.HasPrefix(chunk, []byte("GET /v1/leader")) {
		tap.isProbed.Store(true)
	}
	tap.mu.Lock()
	defer tap.mu.Unlock()
	if match := tappedToken.FindSubmatch(chunk); match != nil {
		*token = string(match[1])
	}
	if tap.queued[*token] == nil {
		tap.queued[*token] = map[string]bool{}
	}
	for _, match := range tappedPosition.FindAllSubmatch(chunk, -1) {
		tap.queued[*token][string(match[1])] = true
	}
}

func (tap *javaTap) queuedWith(token string) int {
	tap.mu.Lock()
	defer tap.mu.Unlock()
	return len(tap.queued[token])
}

// queueJavaCrowd has d lock name, and returns when javaCrowd readers wait behind it.
func (x *trial) queueJavaCrowd(d *driver) {
	d.do(step{Do: "lock", Lock: "writer"}).want("held .*")
	d.do(step{Do: "start", Count: javaCrowd, Lock: "#", Options: options{"shared": true}}).want("started")
	x.Await(patience, "all requests wait", func() bool {
		state, err := x.admin.LockGet(x.Context(), name, client.Most(1))
		return err == nil && state.WaiterCount == javaCrowd
	})
}

func TestJavaKeepsWaitingThroughTokenRotations(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := &trial{T: t, command: java, Cluster: real.NewClosed(t, binaries, 1)} // without TLS, for the tap
	x.StartAll()
	var err error
	x.admin, err = client.New(client.Config{Addrs: []string{x.URLs()}, Credentials: real.Credentials()})
	x.must(err)
	defer x.admin.Close(x.Context())
	file := filepath.Join(x.TempDir(), "ci.lockd")
	write := func(credentials *api.Credentials, err error) string {
		x.must(err)
		x.must(os.WriteFile(file, fmt.Appendf(nil, `{"token":%q}`, credentials.Token), 0o600))
		return credentials.Token
	}
	write(x.admin.UserAdd(x.Context(), "ci", "lock prod"))
	x.env = append(x.env, "LOCKD_CREDENTIALS="+file)
	tap := x.useJavaTap()
	d := x.console()
	x.queueJavaCrowd(d)
	for range 2 {
		token := write(x.admin.UserRotate(x.Context(), "ci", false))
		x.Await(patience, "all requests wait with the new token", func() bool {
			return tap.queuedWith(token) == javaCrowd
		})
	}
	d.do(step{Do: "release", Lock: "writer"}).want("released")
	d.do(step{Do: "join"}).want(fmt.Sprint("held=", javaCrowd))
}

func TestJavaReplacesSilentConnections(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"one call", "idle connections", "waiting calls"} {
		t.Run(before, func(t *testing.T) {
			x := javaTrial(t, false)
			tap := x.useJavaTap()
			d := x.console()
			// A client that takes the silence for a slow disk runs into this timeout.
			d.do(step{Do: "holders", Config: options{"timeout": 28}}).want("holders.*")
			serveCrowd := func() {
				d.do(step{Do: "release", Lock: "writer"}).want("released")
				d.do(step{Do: "join"}).want(fmt.Sprint("held=", javaCrowd))
			}
			if before != "one call" {
				x.queueJavaCrowd(d)
			}
			if before == "idle connections" {
				serveCrowd()
			}
			x.Await(patience, "the connection for probes is open", tap.isProbed.Load)
			tap.outages.Add(1)
			d.do(step{Do: "lock", Names: []any{"free"}}).want("held .*")
			if before == "waiting calls" {
				serveCrowd()
			}
		})
	}
}

// The proxy delivers a few messages over each stream, and then only answers pings.
func TestJavaGivesABusyCallerAStreamAndLeavesItIfItStalls(t *testing.T) {
	x := javaTrial(t, false)
	var overHTTP atomic.Int32
	counter := badnode.Proxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/locks" {
			overHTTP.Add(1)
		}
		node.ServeHTTP(w, r)
	})(t, x.Leader().URL)
	const delivered = 10
	x.env = append(x.env, "LOCKD_ADDR="+badnode.BadWebSocket(t, counter, delivered, 0, nil))
	d := x.console()
	var queries int32
	x.Await(3*patience, "a query uses the stream", func() bool {
		d.do(step{Do: "holders", Config: options{"timeout": 28}}).want("holders.*")
		queries++
		return overHTTP.Load() < queries
	})
	for range delivered {
		d.do(step{Do: "lock"}).want("held .*")
		d.do(step{Do: "release"}).want("released")
	}
}

func TestJavaClosesItsSessionWithTheRelease(t *testing.T) {
	x := javaTrial(t, false)
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			x.Error("the session is closed by a request of its own")
		}
		withoutStream(node, w, r)
	})
	d := x.console()
	for _, lock := range []step{{Do: "lock"}, {Do: "lock", Key: true}, {Do: "lock", Names: []any{"a", "b"}}} {
		d.do(lock).want("held .*")
		d.do(step{Do: "release"}).want("released")
	}
	d.do(step{Do: "fail", Options: options{"keep_on_failure": 60}}).want("thrown")
	x.awaitNoSessions()

	// A session that the first copy of a release does not find is still a loss.
	d.do(step{Do: "lock", Names: []any{"a"}}).want("held .*")
	state, err := x.admin.LockGet(x.Context(), "a")
	x.must(err)
	_, err = x.admin.SessionClose(x.Context(), state.Holders[0].Session)
	x.must(err)
	d.do(step{Do: "release"}).want("lost .*")
}
