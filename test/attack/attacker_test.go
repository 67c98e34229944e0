package attack

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"lockd/internal/turns"
	"lockd/test/real"
)

// attacker is a client that is careless or means harm. It goes on when the cluster refuses what
// it asks for. Its methods return early when ctx ends.
type attacker struct {
	ctx context.Context
	// nodes has the leader first.
	nodes    []*real.Node
	http     *http.Client
	ordinary *ordinary
	// short is true in the short form of the attacks.
	short bool
	// running are the goroutines of the attack. They end with ctx.
	running sync.WaitGroup
	// turns keep thousands of them from delaying the ordinary clients, which run in the same process.
	turns *turns.Turns
	// struck is when the preparations were over.
	struck time.Time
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
func (a *attacker) strike() { a.struck = time.Now() }

// goOn calls action again and again until d is over.
func (a *attacker) goOn(d time.Duration, action func()) {
	for end := time.Now().Add(d); time.Now().Before(end) && a.ctx.Err() == nil; {
		action()
	}
}

// ask sends a request by HTTP and returns the status and the body of the answer. The status is 0
// if there is no answer.
func (a *attacker) ask(node int, r request) (status int, answer []byte) {
	return send(a.ctx, a.http, r.method, a.nodes[node].URL+r.path, r.body)
}

// session opens a session with a long description of its client, and returns its id. It returns an id that does not exist if the cluster
// refuses.
func (a *attacker) session(ttl string) string {
	name := strings.Repeat("n", 250)
	_, answer := a.ask(0, post("/v1/sessions", `{"ttl":%q,"lock_delay":"1s","client":{"name":%q,"host":%[2]q}}`, ttl, name))
	var opened struct{ ID string }
	if json.Unmarshal(answer, &opened) != nil || opened.ID == "" {
		return "s1-1"
	}
	return opened.ID
}

// dialAddr opens a plain TCP connection. It returns nil if that fails. The connection ends with ctx.
func (a *attacker) dialAddr(addr string) *net.TCPConn {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(attackerAddr)}, Timeout: time.Second, Control: spareTheKernel}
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
