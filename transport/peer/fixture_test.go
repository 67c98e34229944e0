package peer

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/test/real"
	"lockd/transport/peer/addressbook"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout limits each wait in a test.
const testTimeout = 10 * time.Second

type handlerFunc func(ctx context.Context, kind byte, payload []byte, reply func([]byte, bool))

func (f handlerFunc) Serve(ctx context.Context, kind byte, payload []byte, reply func([]byte, bool)) {
	f(ctx, kind, payload, reply)
}

// echo answers each request with the request's payload.
var echo = handlerFunc(func(_ context.Context, _ byte, payload []byte, reply func([]byte, bool)) {
	reply(payload, true)
})

// nodes has the peer ports of the running tests by address.
var nodes sync.Map

// register says who is at address until the test ends. A later test may get the same port.
func register(t testing.TB, address, id string) {
	nodes.Store(address, id)
	t.Cleanup(func() { nodes.CompareAndDelete(address, id) })
}

// at tells p which member is at address and returns that member's id.
func at(p *Peer, address string) string {
	id := fakeID
	if known, ok := nodes.Load(address); ok {
		id = known.(string)
	}
	known := addressbook.Entry{ID: id, Address: address, Change: 1}
	for _, entry := range p.config.Book.Entries() {
		if entry.ID == id && entry.Address != address {
			known.Change = entry.Change + 1
		}
	}
	_, _ = p.config.Book.Merge([]addressbook.Entry{known}) // a book without a file
	return id
}

// fakeID is the id of members that a test acts for.
const fakeID = "fake-00000000"

// keys are the cluster keys of all members that share a test.
var keys = sync.OnceValue(func() *clusterkey.Keys {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		panic(err)
	}
	return keys
})

// listen opens a peer port on loopback and closes it when the test ends.
func listen(t testing.TB, change func(*Config)) *Peer {
	t.Helper()
	config := DefaultConfig()
	config.Addr, config.ClusterID, config.Keys = "127.0.0.1:0", "blue", keys
	config.DialTimeout = testTimeout // TLS takes long on a busy machine
	id, err := memberid.New("n", rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	config.ID = id
	if config.Book, err = addressbook.Open("", id, ""); err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(&config)
	}
	p, err := Listen(config)
	if err != nil {
		t.Fatal(err)
	}
	if err := config.Book.Announce(p.Addr()); err != nil {
		t.Fatal(err)
	}
	register(t, p.Addr(), config.ID)
	t.Cleanup(func() { _ = p.Close() })
	return p
}

// serve opens a peer port that passes requests to handler.
func serve(t testing.TB, handler Handler, change func(*Config)) *Peer {
	t.Helper()
	p := listen(t, change)
	p.Serve(handler)
	return p
}

// shortTimeouts makes a node notice a silent peer soon.
func shortTimeouts(c *Config) {
	c.PingEvery, c.PingTimeout = 40*time.Millisecond, 400*time.Millisecond
}

// An outcome is what an answer function received.
type outcome struct {
	payloads []string
	err      error
}

// collect returns an answer function, and a channel that receives the outcome when the
// request has ended. The channel receives it again if another answer follows.
func collect() (func([]byte, bool, error), <-chan outcome) {
	ended := make(chan outcome, 16)
	var e outcome
	return func(payload []byte, last bool, err error) {
		if err == nil {
			e.payloads = append(e.payloads, string(payload))
		}
		e.err = err
		if last || len(ended) > 0 {
			ended <- e
		}
	}, ended
}

// receive returns the next value of a channel. It fails the test after testTimeout.
func receive[T any](t testing.TB, from <-chan T, what string) T {
	t.Helper()
	select {
	case v := <-from:
		return v
	case <-time.After(testTimeout):
		t.Fatalf("waited in vain for %s", what)
		panic("unreachable")
	}
}

// send sends a request and fails the test if that is not possible.
func send(t testing.TB, p *Peer, addr string, payload string, answer func([]byte, bool, error)) (cancel func()) {
	t.Helper()
	cancel, err := p.Send(at(p, addr), 1, []byte(payload), answer)
	if err != nil {
		t.Fatal(err)
	}
	return cancel
}

// ask sends a request and returns its final answer.
func ask(t testing.TB, p *Peer, addr, payload string) string {
	t.Helper()
	answer, ended := collect()
	send(t, p, addr, payload, answer)
	e := receive(t, ended, "an answer")
	if e.err != nil {
		t.Fatal(e.err)
	}
	return e.payloads[len(e.payloads)-1]
}

// newProxy returns a proxy whose address stands for the same node as target.
func newProxy(t testing.TB, target string) *real.Proxy {
	t.Helper()
	x := real.StartProxy(t, target)
	if id, ok := nodes.Load(target); ok {
		register(t, x.Addr(), id.(string))
	}
	return x
}

// A fakePeer is a connection on which the test acts as the other node.
type fakePeer struct {
	*tls.Conn
	*bufio.Reader
}

func (s fakePeer) Read(b []byte) (int, error) { return s.Reader.Read(b) }

func (s fakePeer) Close() error { return s.NetConn().Close() }

// acceptLinks listens like a node. It welcomes every connection except greetings, and passes
// it to the test.
func acceptLinks(t testing.TB) (addr string, accepted <-chan fakePeer) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	conns := make(chan fakePeer, 16)
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			secure := tls.Server(conn, clusterkey.ServerConfig(keys, fakeID))
			h := new(hello)
			if err := readMessage(secure, h); err != nil || h.Purpose == purposeGreet {
				_ = conn.Close()
				continue
			}
			_ = writeMessage(secure, welcome{Version: protocolVersion, Cluster: "blue"})
			conns <- fakePeer{secure, bufio.NewReader(secure)}
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		accepting.Wait()
		close(conns)
		for s := range conns {
			_ = s.Close()
		}
	})
	return listener.Addr().String(), conns
}

// dialAs dials like a node and returns the connection and the welcome.
func dialAs(t testing.TB, addr string, h hello) (fakePeer, welcome) {
	t.Helper()
	return dialAsMember(t, addr, fakeID, h)
}

func dialAsMember(t testing.TB, addr, id string, h hello) (fakePeer, welcome) {
	t.Helper()
	conn, err := tls.Dial("tcp", addr, clusterkey.ClientConfig(keys, id, ""))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.NetConn().Close() })
	if err := conn.SetDeadline(time.Now().Add(testTimeout)); err != nil {
		t.Fatal(err)
	}
	if err := writeMessage(conn, h); err != nil {
		t.Fatal(err)
	}
	var a welcome
	if err := readMessage(conn, &a); err != nil {
		t.Fatal(err)
	}
	return fakePeer{conn, bufio.NewReader(conn)}, a
}

// encoded returns the bytes of a hello or welcome.
func encoded(message any) []byte {
	var b bytes.Buffer
	_ = writeMessage(&b, message)
	return b.Bytes()
}

var linkHello = hello{Version: protocolVersion, Purpose: purposeLink, Cluster: "blue"}

// expectEnd fails the test unless the other side closes the connection.
func expectEnd(t testing.TB, conn io.Reader) {
	t.Helper()
	if _, err := io.Copy(io.Discard, conn); isTimeout(err) {
		t.Fatal("the connection was left open")
	}
}

func isTimeout(err error) bool {
	timeout, ok := err.(net.Error)
	return ok && timeout.Timeout()
}

// handlerNever returns a handler that fails the test when it gets a request.
func handlerNever(t testing.TB) Handler {
	return handlerFunc(func(context.Context, byte, []byte, func([]byte, bool)) { t.Error("a request was served") })
}
