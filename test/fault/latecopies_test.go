package fault

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// commandTimeout is how long a caller must wait to leave no copy (rule 12).
const commandTimeout = 30 * time.Second

// An outage is a service with only an HTTP library, and a follower whose cable can be pulled.
type outage struct {
	*testing.T
	net      *network
	cluster  *real.Cluster
	follower int
}

func newOutage(t *testing.T) *outage {
	inMemoryAndParallel(t)
	needNamespaces(t)
	o := &outage{T: t, net: newNetwork(t, 3)}
	o.cluster = o.net.cluster()
	o.cluster.StartAll()
	if o.cluster.Leader() == o.cluster.Nodes[0] {
		o.follower = 1
	}
	return o
}

// pull drops all packets to the follower. A link that is set down would take a second to work again, which
// would hide a copy that arrives just after commandTimeout.
func (o *outage) pull() { o.net.firewall(o.follower, "-A", "INPUT", "-i", "eth0", "-j", "DROP") }

func (o *outage) plugIn() { o.net.firewall(o.follower, "-F", "INPUT") }

// call sends a request to the leader.
func (o *outage) call(method, path string, body, result any) {
	o.Helper()
	caller := httpcall.Client{HTTP: o.cluster.HTTP}
	response := caller.Do(o.Context(), method, o.cluster.Leader().URL+path, body)
	if response.Status == http.StatusCreated {
		response.Status = http.StatusOK
	}
	if err := response.OK(result); err != nil {
		o.Fatal(err)
	}
}

// connect returns a connection to the follower that has just served a request.
func (o *outage) connect() *tls.Conn {
	o.Helper()
	transport := new(http.Transport)
	real.Authenticate(transport)
	address := fmt.Sprintf("%s:%d", o.net.address(o.follower+1), clientPort)
	conn, err := tls.Dial("tcp", address, transport.TLSClientConfig)
	if err != nil {
		o.Fatal(err)
	}
	o.Cleanup(func() { _ = conn.Close() }) // it may be closed already
	_, _ = io.WriteString(conn, "HEAD /livez HTTP/1.1\r\nHost: node\r\n\r\n")
	if _, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: http.MethodHead}); err != nil {
		o.Fatal(err)
	}
	return conn
}

// abandon sends an acquire, and closes the connection in the orderly way of HTTP libraries.
func (o *outage) abandon(conn *tls.Conn, acquire api.KeyAcquire) {
	o.Helper()
	var user api.Credentials
	body, err := api.Marshal(acquire)
	if err != nil || api.Unmarshal([]byte(real.Credentials()), &user) != nil {
		o.Fatal(err)
	}
	request, _ := http.NewRequest(http.MethodPost, "https://node/v1/keys/acquire", bytes.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+user.Token)
	request.Header.Set("Content-Type", "application/json")
	// A node that has dropped the connection may reset it as soon as the cable is back.
	if err := request.Write(conn); err != nil && !errors.Is(err, syscall.ECONNRESET) {
		o.Fatal(err)
	}
	_ = conn.NetConn().Close() // the kernel keeps sending
}

// awaitDelivery returns when the kernel has nothing left to send on the abandoned connections.
func (o *outage) awaitDelivery() {
	o.cluster.Await(3*time.Minute, "the kernel has sent everything", func() bool {
		out, err := exec.Command("ss", "-Htn", "state", "fin-wait-1", "dst", o.net.address(o.follower+1)).Output()
		return err == nil && strings.TrimSpace(string(out)) == ""
	})
}

func (o *outage) useAndRelease(acquire api.KeyAcquire) {
	o.call(http.MethodPost, "/v1/keys/acquire", acquire, nil)
	release := api.KeyRelease{Key: acquire.Key, RunID: acquire.RunID, Session: acquire.Session}
	o.call(http.MethodPost, "/v1/keys/release", release, nil)
}

func (o *outage) isHeld(key string) bool {
	var state api.KeyState
	o.call(http.MethodGet, "/v1/keys/"+key, nil, &state)
	return state.Occupied
}

// This fails if clientGone in cmd/lockd/internal/daemon grows.
func TestNoCopyOfACommandOutlastsTheTimeoutOfTheManual(t *testing.T) {
	o := newOutage(t)
	early, late := api.KeyAcquire{Key: "early", Persistent: true, RunID: "a"}, api.KeyAcquire{Key: "late", Persistent: true, RunID: "b"}
	first, second := o.connect(), o.connect()
	lastHeard := time.Now()
	o.pull()
	o.abandon(first, early)
	o.useAndRelease(early)
	o.useAndRelease(late)
	real.Pause(t.Context(), commandTimeout-time.Since(lastHeard))
	o.plugIn()
	o.abandon(second, late) // the kernel could repeat the request at this very moment
	o.awaitDelivery()
	o.cluster.AwaitReady(o.cluster.Nodes...)
	if real.Poll(3*time.Second, func() bool { return o.isHeld(early.Key) || o.isHeld(late.Key) }) {
		t.Errorf("a key is held again, although its caller has waited for %v", commandTimeout)
	}
}

func TestATTLBoundsTheHarmOfALateCopyAndAClosedSessionRulesItOut(t *testing.T) {
	o := newOutage(t)
	var session api.SessionOpened
	o.call(http.MethodPost, "/v1/sessions", api.SessionOpen{TTL: api.Duration(time.Hour)}, &session)
	acquires := []api.KeyAcquire{
		{Key: "session", RunID: "a", Session: session.ID},
		{Key: "ttl", RunID: "b", TTL: api.Duration(10 * time.Second)},
		{Key: "persistent", RunID: "c", Persistent: true},
	}
	conns := []*tls.Conn{o.connect(), o.connect(), o.connect()}
	o.pull()
	for i, acquire := range acquires {
		o.abandon(conns[i], acquire)
		o.useAndRelease(acquire)
	}
	o.call(http.MethodDelete, "/v1/sessions/"+session.ID, nil, nil)
	o.plugIn()
	o.awaitDelivery()
	o.cluster.Await(time.Minute, "the copies arrive", func() bool { return o.isHeld("ttl") && o.isHeld("persistent") })
	o.cluster.Await(time.Minute, "the copy with a ttl expires", func() bool { return !o.isHeld("ttl") })
	if o.isHeld("session") || !o.isHeld("persistent") {
		t.Error("only the copy without a session and a ttl must hold its key now")
	}
}
