package attack

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/test/real"
)

// These attacks use up connections, or what a node keeps for each of them.
var connectionAttacks = []attack{
	{
		name: "handshakes", typical: true, tls: true, run: func(a *attacker) string { return handshakes(a, a.clientAddr(0)) },
		what: "200 connections at a time begin a TLS handshake and end",
	},
	{
		name: "peer-handshakes", run: func(a *attacker) string { return handshakes(a, a.nodes[0].PeerAddr) },
		what: "200 connections to the peer port at a time begin a TLS handshake and end",
	},
	{
		name: "idle-connections", typical: true, short: true, run: idleConnections,
		descriptors: 1024, flags: []string{"--snapshot-entries=1000", "--snapshot-interval=1s"},
		what: "1 000 idle connections to each node, which may have 1 024 files open",
	},
	{
		name: "idle-peers", run: idlePeers, descriptors: 1024,
		what: "1 100 connections to the peer port of each node say nothing, and the leader changes",
	},
	{
		name: "unread-http2", typical: true, run: unreadHTTP2, tls: true,
		what: "one HTTP/2 connection asks for 250 lists and reads none of them",
	},
	{
		name: "unread-http1", run: unreadHTTP1,
		what: "500 connections ask for a list each and do not read it",
	},
	{
		name: "unread-events", run: unreadEvents,
		what: "900 followers ask for events, and the 512 that the node admits read nothing while much happens",
	},
	{
		name: "busy-events", run: busyEvents,
		what: "300 followers read all events while much happens",
	},
	{
		name: "replayed-events", run: replayedEvents,
		what: "200 followers ask for all events that the node still has, again and again",
	},
	{
		name: "unfinished-messages", run: unfinishedMessages, memory: 96 << 20,
		what: "500 streams dial a node with 96 MB, and those that it admits send 250 KB of a message, but never its end",
	},
	{
		name: "unfinished-headers", run: unfinishedHeaders, memory: 96 << 20, tls: true,
		what: "1 500 connections with TLS dial a node with 96 MB, and send up to 120 KB of a header, but never its end",
	},
	{
		name: "inherited-headers", run: inheritedHeaders, memory: 96 << 20,
		what: "1 500 connections to a node with 96 MB each begin a short header, after another has sent one of 120 KB",
	},
	{
		name: "unread-streams", run: unreadStreams, memory: 96 << 20,
		what: "600 streams send small messages to a node with 96 MB, and read no response",
	},
	{
		name: "pipelined-commands", run: func(a *attacker) string {
			release := post("/v1/keys/release", `{"key":"k","run_id":"r"}`)
			return pipelined(a, release, responses("POST /v1/keys/release", http.StatusConflict))
		},
		what: "2 000 connections send commands without waiting for the answers",
	},
	{
		name: "pipelined-tries", run: func(a *attacker) string {
			try := post("/v1/keys/acquire", `{"key":"k","persistent":true,"run_id":"r"}`)
			return pipelined(a, try, responses("POST /v1/keys/acquire", http.StatusConflict))
		},
		what: "2 000 connections try a lock that is taken, without waiting for the answers",
	},
	{
		name: "pipelined-pages", run: func(a *attacker) string {
			return pipelined(a, get("/v1/openapi.yaml"), responses("GET /v1/openapi.yaml", http.StatusOK))
		},
		what: "2 000 connections ask for the description of the API, without waiting for the answers",
	},
	{
		name: "pipelined-errors", typical: true, short: true, run: func(a *attacker) string {
			return pipelined(a, get("/nowhere"), responses("none", http.StatusNotFound))
		},
		what: "2 000 connections ask for a path that does not exist, without waiting for the answers",
	},
	{
		name: "busy-http2", run: busyHTTP2, tls: true,
		what: "50 HTTP/2 connections ask for the description of the API, 100 times at once",
	},
	{
		name: "pings", run: pings,
		what: "400 streams send pings without waiting for the answers",
	},
	{
		name: "half-closed", typical: true, short: true, run: halfClosed,
		what: "a client closes its sending direction while its acquire waits",
	},
	{
		name: "dead-waiters", typical: true, short: true, run: deadWaiters,
		what: "100 clients send one byte after the body of a waiting acquire, and die",
	},
}

// open dials n connections to addr, sends text on each of them and reads nothing.
func (a *attacker) open(addr string, n int, text string) (conns []*net.TCPConn) {
	for range n {
		if conn := a.dialAddr(addr); conn != nil {
			_ = conn.SetReadBuffer(4096)
			conns = append(conns, conn)
		}
	}
	writeAll(conns, text)
	return conns
}

// flood sends text again and again on n connections to a node, and throws the answers away.
func (a *attacker) flood(node, n int, text string) {
	for range n {
		if conn := a.dialAddr(a.clientAddr(node)); conn != nil {
			a.repeat(conn, text)
		}
	}
}

// repeat sends text again and again, and throws the answers away.
func (a *attacker) repeat(conn net.Conn, text string) {
	a.running.Go(func() { a.discard(conn) })
	a.running.Go(func() {
		for err := error(nil); err == nil; {
			a.turns.Yield(attackerAddr)
			_, err = io.WriteString(conn, text)
		}
	})
}

// discard reads until the connection ends.
func (a *attacker) discard(conn io.Reader) {
	buffer := make([]byte, 8<<10)
	for err := error(nil); err == nil; {
		var n int
		n, err = conn.Read(buffer)
		a.discarded.Add(int64(n))
		a.turns.Yield(attackerAddr)
	}
}

// writeAll sends text on all connections. It passes over those that the node has closed.
func writeAll(conns []*net.TCPConn, text string) {
	for _, conn := range conns {
		_, _ = io.WriteString(conn, text)
	}
}

// clientAddr returns the address of a node's client port.
func (a *attacker) clientAddr(node int) string {
	_, addr, _ := strings.Cut(a.nodes[node].URL, "://")
	return addr
}

func idleConnections(a *attacker) string {
	for node := range a.nodes {
		a.open(a.clientAddr(node), 1000, raw(get("/livez")))
		a.awaitRise(node, 900, connections, shed)
	}
	a.strike()
	wait(a.ctx, time.Duration(a.size(300))*100*time.Millisecond+5*time.Second)
	return ""
}

func idlePeers(a *attacker) string {
	opened := make(map[string]int)
	var previous []*net.TCPConn
	a.goOn(15*time.Second, func() {
		var latest []*net.TCPConn
		for _, n := range a.nodes {
			conns := a.open(n.PeerAddr, 1100, "")
			opened[n.Name] += len(conns)
			latest = append(latest, conns...)
		}
		a.ask(0, post("/v1/leader/transfer", `{}`))
		for _, conn := range previous { // or this process would run out of file descriptors, too
			_ = conn.Close()
		}
		previous = latest
	})
	for name, n := range opened {
		a.check(n >= 1100, "%d connections reached the peer port of %s", n, name)
	}
	a.awaitRise(0, 1, term)
	return ""
}

func unreadHTTP2(a *attacker) string {
	fillKeys(a, 1000)
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(attackerAddr)}}
	client := &http.Client{Transport: &http.Transport{
		DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true,
		MaxConnsPerHost: 1, // else each request begins a connection, which is the attack "handshakes"
		HTTP2:           &http.HTTP2Config{MaxReceiveBufferPerConnection: 64 << 10, MaxReceiveBufferPerStream: 64 << 10},
	}}
	a.strike()
	var begun atomic.Int64
	for range 250 {
		a.running.Go(func() {
			r, err := http.NewRequestWithContext(a.ctx, http.MethodGet, a.nodes[0].URL+"/v1/keys?limit=1000", nil)
			if err != nil {
				panic(err)
			}
			if response, err := client.Do(r); err == nil {
				if response.StatusCode == http.StatusOK && response.ProtoMajor == 2 {
					begun.Add(1)
				}
				<-a.ctx.Done()
				_ = response.Body.Close()
			}
		})
	}
	wait(a.ctx, 20*time.Second)
	a.awaitCount("lists that the node began to send", 1, &begun)
	return ""
}

func unreadHTTP1(a *attacker) string {
	fillKeys(a, 1000)
	a.strike()
	a.open(a.clientAddr(0), 500, raw(get("/v1/keys?limit=1000")))
	a.awaitRise(0, 450, connections)
	wait(a.ctx, 20*time.Second)
	a.awaitRise(0, 1, responses("GET /v1/keys", http.StatusOK))
	return ""
}

// changes makes much happen for some time.
func changes(a *attacker, d time.Duration) {
	session, s := a.session("10m"), a.stream(0)
	const body = `{"run_id":"attacker","key":"%s%d"`
	a.goOn(d, func() {
		s.expect(tally{succeeded: 4000}, 4000, func(i int) request {
			if i%2 == 0 {
				return post("/v1/keys/acquire", body+`,"session":%q,"reason":%q}`, strings.Repeat("k", 500), i, session, strings.Repeat("r", 500))
			}
			return post("/v1/keys/release", body+`}`, strings.Repeat("k", 500), i-1)
		})
	})
}

func unreadEvents(a *attacker) string {
	a.open(a.clientAddr(0), 900, raw(get("/v1/events")))
	a.awaitRise(0, 900, eventStreams, responses("GET /v1/events", http.StatusTooManyRequests))
	a.awaitRise(0, 500, eventStreams)
	a.strike()
	changes(a, 15*time.Second)
	return ""
}

func busyEvents(a *attacker) string {
	for range 300 {
		conn := a.dialAddr(a.clientAddr(0))
		if conn == nil {
			continue
		}
		_, _ = io.WriteString(conn, raw(get("/v1/events")))
		a.running.Go(func() { _, _ = io.Copy(io.Discard, conn) })
	}
	a.awaitRise(0, 300, eventStreams)
	a.strike()
	changes(a, 15*time.Second)
	return ""
}

// halfClosed is answered 200 only if it holds the lock, and then the answer says so.
func halfClosed(a *attacker) string {
	a.must(http.StatusOK, 0, post("/v1/keys/acquire", `{"key":"half","run_id":"holder","ttl":"1m"}`))
	conn := a.dialAddr(a.clientAddr(0))
	if conn == nil {
		return "the node took no connection"
	}
	_, _ = io.WriteString(conn, raw(post("/v1/keys/acquire", `{"key":"half","run_id":"attacker","ttl":"10s","wait":"10s"}`)))
	a.awaitQueue("half", 1)
	_ = conn.CloseWrite()
	wait(a.ctx, time.Second)
	a.must(http.StatusOK, 0, post("/v1/keys/release", `{"key":"half","run_id":"holder"}`))
	_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return "" // the node closed the connection without an answer
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode == http.StatusOK && !strings.Contains(string(body), "acquired") {
		return fmt.Sprintf("a waiting acquire was answered 200 with the body %q", body)
	}
	return ""
}

// deadWaiters leaves requests behind whose sessions last for a second.
func deadWaiters(a *attacker) string {
	a.must(http.StatusOK, 0, post("/v1/keys/acquire", `{"key":"dead","run_id":"holder","ttl":"1m"}`))
	ctx, cancel := context.WithCancel(a.ctx)
	defer cancel()
	doomed := *a
	doomed.ctx = ctx
	var conns []*net.TCPConn
	for i := range 100 {
		conns = append(conns, doomed.open(a.clientAddr(i%3), 1,
			raw(post("/v1/keys/acquire", `{"key":"dead","run_id":"dead-%d","ttl":"1s","wait":"1h","poll":"1h"}`, i)))...)
	}
	real.Poll(3*time.Second, func() bool { return a.queue("dead") == 100 })
	a.awaitQueue("dead", 50) // on a busy machine, some sessions of 1 s expire early
	writeAll(conns, "x")
	wait(a.ctx, 500*time.Millisecond)
	cancel()
	// A node looks for dead clients every 5 s. Then their TTL runs.
	const most = 8 * time.Second
	for end := time.Now().Add(most); time.Now().Before(end); wait(a.ctx, 10*retryPause) {
		if a.queue("dead") == 0 {
			return ""
		}
	}
	return fmt.Sprintf("%d requests of dead clients still wait after %v", a.queue("dead"), most)
}

// queue returns how many requests wait for a key, -1 if that is not known.
func (a *attacker) queue(key string) int {
	status, answer := a.ask(0, get("/v1/keys/"+key))
	var state struct{ Waiters []struct{} }
	if status != http.StatusOK || json.Unmarshal(answer, &state) != nil {
		return -1
	}
	return len(state.Waiters)
}

// awaitQueue checks that n requests come to wait for a key.
func (a *attacker) awaitQueue(key string, n int) {
	a.await("requests that wait for "+key, n, func() int { return a.queue(key) })
}

func replayedEvents(a *attacker) string {
	changes(a, 3*time.Second)
	_, answer := a.ask(0, get("/v1/status"))
	var status struct {
		AppliedIndex uint64 `json:"applied_index"`
	}
	if err := json.Unmarshal(answer, &status); err != nil {
		return "the status is not known: " + err.Error()
	}
	from := strings.Replace(raw(get("/v1/events")), "\r\n", fmt.Sprintf("\r\nLast-Event-ID: %d-0\r\n", status.AppliedIndex-50), 1)
	a.strike()
	var replays atomic.Int64
	for range 200 {
		a.running.Go(func() {
			a.goOn(10*time.Second, func() {
				conn := a.dialAddr(a.clientAddr(0))
				if conn == nil {
					return
				}
				defer conn.Close()
				_, _ = io.WriteString(conn, from)
				if _, err := io.CopyN(io.Discard, conn, 2<<20); err == nil {
					replays.Add(1)
				}
			})
		})
	}
	wait(a.ctx, 10*time.Second)
	a.awaitCount("replays of 2 MB", 5, &replays)
	return ""
}

func unfinishedMessages(a *attacker) string {
	part := []byte("[" + strings.Repeat(" ", 250_000))
	var sent atomic.Int64
	for range 500 {
		conn := a.dialStream(0)
		if conn == nil {
			continue
		}
		a.running.Go(func() { // the node reads only a few of them at once
			w, err := conn.Writer(a.ctx, websocket.MessageText)
			if err != nil {
				return
			}
			if _, err := w.Write(part); err == nil {
				sent.Add(1)
			}
		})
	}
	a.awaitCount("streams that took a part of a message", 20, &sent)
	a.awaitRise(0, 500, openStreams, responses("GET /v1/stream", http.StatusTooManyRequests))
	wait(a.ctx, 10*time.Second)
	return ""
}

func unfinishedHeaders(a *attacker) string {
	for i := range 1500 {
		if plain := a.dialAddr(a.clientAddr(0)); plain != nil {
			size := []int{2000, 2000, 20_000, 120_000}[i%4]
			conn := tls.Client(plain, &tls.Config{InsecureSkipVerify: true})
			_, _ = io.WriteString(conn, "GET /livez HTTP/1.1\r\nCookie: "+strings.Repeat("c", size)) // it may be closed
		}
	}
	a.awaitRise(0, 100, shed)
	return ""
}

// inheritedHeaders makes each connection take the buffer that a long header has left in the pool of net/http.
func inheritedHeaders(a *attacker) string {
	const begun = "GET /livez HTTP/1.1\r\nHost: localhost\r\n"
	folded := "Cookie: " + strings.Repeat("c", 120_000) + "\r\n c\r\n\r\n" // a single line may bypass the buffer
	for range 1500 {
		if long := a.dialAddr(a.clientAddr(0)); long != nil {
			_, _ = io.WriteString(long, begun+folded) // it may be closed
			_, _ = long.Read(make([]byte, 1))
			_ = long.Close()
		}
		if short := a.dialAddr(a.clientAddr(0)); short != nil {
			_, _ = io.WriteString(short, begun)
		}
	}
	a.awaitRise(0, 100, shed)
	return ""
}

func unreadStreams(a *attacker) string {
	text := []byte("[" + strings.Repeat(`{"id":1,"path":"/x"},`, 190) + `{"id":1,"path":"/x"}]`) // just below 4 KiB
	var conns []*websocket.Conn
	for range 600 {
		if conn := a.dialStream(0); conn != nil {
			conns = append(conns, conn)
		}
	}
	for _, conn := range conns {
		a.running.Go(func() {
			for err := error(nil); err == nil; {
				a.turns.Yield(attackerAddr)
				err = conn.Write(a.ctx, websocket.MessageText, text)
			}
		})
	}
	wait(a.ctx, 20*time.Second)
	a.check(len(conns) == 600, "%d streams were opened", len(conns))
	a.awaitRise(0, 5000, responses("none", http.StatusNotFound))
	return ""
}

// handshakes replays one ClientHello. That costs the attacker nothing, and the node a key exchange and a signature.
func handshakes(a *attacker, addr string) string {
	near, far := net.Pipe()
	a.running.Go(func() { _ = tls.Client(near, &tls.Config{InsecureSkipVerify: true}).Handshake() })
	hello := make([]byte, 16<<10)
	size, _ := far.Read(hello)
	_ = far.Close()
	a.strike()
	var answered atomic.Int64
	for range 200 {
		a.running.Go(func() {
			for range 100 {
				conn := a.dialAddr(addr)
				if conn == nil {
					return
				}
				_, _ = conn.Write(hello[:size])
				const handshakeRecord = 22 // RFC 8446, section 5.1
				kind := make([]byte, 1)
				if _, err := conn.Read(kind); err == nil && kind[0] == handshakeRecord {
					answered.Add(1)
				}
				_ = conn.Close()
			}
		})
	}
	wait(a.ctx, 10*time.Second)
	a.awaitCount("handshakes that the node answered", 50, &answered)
	return ""
}

// pipelined floods the leader with a request, whose responses the series counts.
func pipelined(a *attacker, r request, series string) string {
	a.must(http.StatusOK, 0, post("/v1/keys/acquire", `{"key":"k","persistent":true,"run_id":"holder"}`))
	a.flood(0, 2000, strings.Repeat(raw(r), 50))
	wait(a.ctx, time.Duration(a.size(50))*100*time.Millisecond+5*time.Second)
	a.awaitRise(0, 1000, connections, shed)
	a.awaitRise(0, 2000, series)
	return ""
}

func pings(a *attacker) string {
	const upgrade = "GET /v1/stream HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
	const ping = "\x89\x80\x00\x00\x00\x00" // RFC 6455, section 5.5.2
	for _, conn := range a.open(a.clientAddr(0), 400, upgrade) {
		if status, _ := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(status, "101") {
			return "this attack is blind: " + status
		}
		a.repeat(conn, strings.Repeat(ping, 1000))
	}
	wait(a.ctx, 10*time.Second)
	a.awaitRise(0, 400, openStreams)
	a.awaitCount("bytes of pongs", 10_000, a.discarded)
	return ""
}

// busyHTTP2 writes the frames itself (RFC 9113). Go's client would keep the ordinary clients of this process waiting.
func busyHTTP2(a *attacker) string {
	frame := func(kind, flags byte, stream uint32, payload string) string {
		return string(binary.BigEndian.AppendUint32([]byte{0, 0, byte(len(payload)), kind, flags}, stream)) + payload
	}
	const headers, settings, windowUpdate, endBoth = 1, 4, 8, 5
	const request = "\x82\x87\x01\x01a\x04\x10/v1/openapi.yaml" // GET, https, authority and path (RFC 7541)
	greeting := "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings, 0, 0, "\x00\x04\x7f\xff\xff\xff") + frame(settings, 1, 0, "") +
		frame(windowUpdate, 0, 0, "\x7f\x00\x00\x00")
	var received atomic.Int64
	for range 50 {
		plain := a.dialAddr(a.clientAddr(0))
		if plain == nil {
			continue
		}
		conn := tls.Client(plain, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
		a.running.Go(func() {
			for text, id := greeting, uint32(1); ; text = "" {
				for range 100 {
					text, id = text+frame(headers, endBoth, id, request), id+2
				}
				if _, err := io.WriteString(conn, text); err != nil {
					return
				}
				for range 100 {
					n, _ := io.CopyN(io.Discard, conn, int64(len(api.OpenAPI())))
					received.Add(n)
				}
			}
		})
	}
	wait(a.ctx, 10*time.Second)
	a.awaitCount("bytes received", 10<<20, &received) // more than the refusals of all requests
	return ""
}
