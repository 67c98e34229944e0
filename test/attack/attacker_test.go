package attack

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/internal/turns"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// attackerID makes all sessions of the attacker one client, which may join, move and release what any of them has.
const attackerID = "00000000000000a7"

// attacker is a client that is careless or means harm. It goes on when the cluster refuses what
// it asks for, and records in its proof what it did not expect. Its methods return early when ctx ends.
type attacker struct {
	*proof
	ctx context.Context
	// nodes has the leader first.
	nodes    []*real.Node
	http     *http.Client
	ordinary *ordinary
	// short is true in the short form of the attacks.
	short bool
	// running are the goroutines of the attack. They end with ctx.
	running *sync.WaitGroup
	// turns keep thousands of them from delaying the ordinary clients, which run in the same process.
	turns *turns.Turns
	// struck is when the preparations were over.
	struck time.Time
	// beforeStrike, if set, is called after the preparations.
	beforeStrike func()
	// discarded counts the bytes that the attacker has read and thrown away.
	discarded *atomic.Int64
	// metricsBefore holds the metrics of each node from before the attack.
	metricsBefore []string
}

func newAttacker(ctx context.Context, nodes []*real.Node, o *ordinary) *attacker {
	a := &attacker{
		proof: new(proof), ctx: ctx, nodes: nodes, http: newHTTP(attackerAddr), ordinary: o,
		running: new(sync.WaitGroup), turns: turns.New(), discarded: new(atomic.Int64),
	}
	for node := range nodes {
		a.metricsBefore = append(a.metricsBefore, a.metrics(node))
	}
	return a
}

// from returns an attacker with the same ctx and proof, whose requests and streams come from addr.
func (a *attacker) from(addr string) *attacker {
	other := *a
	other.http = newHTTP(addr)
	context.AfterFunc(a.ctx, other.http.CloseIdleConnections)
	return &other
}

// size returns n, or a tenth of it in the short form.
func (a *attacker) size(n int) int {
	if a.short {
		return n / 10
	}
	return n
}

// strike says that the preparations are over. What follows is measured on its own, so that long
// preparations do not hide it.
func (a *attacker) strike() {
	if a.beforeStrike != nil {
		a.beforeStrike()
	}
	a.struck = time.Now()
}

// goOn calls action again and again until d is over.
func (a *attacker) goOn(d time.Duration, action func()) {
	for end := time.Now().Add(d); time.Now().Before(end) && a.ctx.Err() == nil; {
		action()
	}
}

// ask sends a request by HTTP and returns the status and the body of the answer. The status is 0
// if there is no answer.
func (a *attacker) ask(node int, r request) (status int, answer []byte) {
	response := httpcall.Client{HTTP: a.http, ClientID: attackerID}.Do(a.ctx, r.method, a.nodes[node].URL+r.path, r.body)
	return response.Status, response.Body
}

// must sends a request by HTTP, checks the status of the response and returns its body. Like any
// client, it sends the request again while the node is unavailable. One request is no load, so its
// success does not count as a check.
func (a *attacker) must(want, node int, r request) (answer []byte) {
	status, answer := a.ask(node, r)
	for (status == 0 || status == http.StatusServiceUnavailable) && wait(a.ctx, retryPause) {
		status, answer = a.ask(node, r)
	}
	if status != want {
		a.check(false, "%s %s got status %d %.160s, want %d", r.method, r.path, status, answer, want)
	}
	return answer
}

// session opens a session with a long description of its client, and returns its id. It returns an id that does not exist if the cluster
// refuses.
func (a *attacker) session(ttl string) string {
	name := strings.Repeat("n", 250)
	open := post("/v1/sessions", `{"ttl":%q,"lock_delay":"1s","client":{"name":%q,"host":%[2]q}}`, ttl, name)
	answer := a.must(http.StatusCreated, 0, open)
	var opened struct{ ID string }
	if json.Unmarshal(answer, &opened) != nil || opened.ID == "" {
		return "s1-1"
	}
	return opened.ID
}

// dialAddr opens a plain TCP connection. It returns nil if that fails. The connection ends with ctx.
func (a *attacker) dialAddr(addr string) *net.TCPConn {
	dialer := net.Dialer{
		LocalAddr: &net.TCPAddr{IP: net.ParseIP(attackerAddr)}, Timeout: dialTime, Control: spareTheKernel,
	}
	conn, err := dialer.DialContext(a.ctx, "tcp", addr)
	if err != nil {
		return nil
	}
	context.AfterFunc(a.ctx, func() { _ = conn.Close() })
	return conn.(*net.TCPConn)
}

// raw returns the text of an HTTP/1.1 request.
func raw(r request) string {
	return fmt.Sprintf("%s %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		r.method, r.path, ordinaryAddr, len(r.body), r.body)
}
