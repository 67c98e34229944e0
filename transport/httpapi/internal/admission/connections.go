package admission

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockd/internal/turns"
)

// connections are those of all clients. If there are too many, the server closes one for each new
// one: an idle one if it can, and one of the address that has the most.
type connections struct {
	limit  int
	report func(account string)
	// turns are taken after each read and before each write, because net/http, TLS and WebSockets compute
	// for a client before any handler knows of it.
	turns *turns.Turns
	began time.Time

	mu      sync.Mutex
	open    map[*clientConn]struct{}
	clients map[string]int
}

func newConnections(limit int, report func(account string)) *connections {
	return &connections{
		limit: limit, report: report, turns: turns.New(), began: time.Now(),
		open: make(map[*clientConn]struct{}), clients: make(map[string]int),
	}
}

// now returns nanoseconds on the monotonic clock, and never zero.
func (l *connections) now() int64 { return 1 + int64(time.Since(l.began)) }

// Listener returns inner with a limit on its connections, which all listeners share. isLocal marks
// them for IsLocal. The http.Server must have ConnState and ConnContext from this package.
func (l *Limits) Listener(inner net.Listener, isLocal bool) net.Listener {
	return &listener{inner, l.connections, l.proxies, isLocal}
}

type listener struct {
	net.Listener
	connections *connections
	proxies     proxies
	isLocal     bool
}

// Accept implements net.Listener. It may return a connection that it has closed, which the server
// notices at once.
func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if buffered, ok := conn.(interface {
		SetReadBuffer(bytes int) error
		SetWriteBuffer(bytes int) error
	}); ok {
		// An error means that the connection is closed.
		_, _ = buffered.SetReadBuffer(socketBytes), buffered.SetWriteBuffer(socketBytes)
	}
	c := &clientConn{
		Conn: conn, all: l.connections, isLocal: l.isLocal,
		account: l.proxies.network(conn.RemoteAddr().String()), opened: l.connections.now(),
	}
	c.idleSince.Store(c.opened)
	if surplus := l.connections.add(c); surplus != nil {
		l.connections.report(surplus.account)
		_ = surplus.Close() // the server gets the error
	}
	return c, nil
}

// add adds a connection. It returns the one to close, if that makes too many.
func (l *connections) add(c *clientConn) *clientConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[c] = struct{}{}
	l.clients[c.account]++
	if len(l.open) <= l.limit {
		return nil
	}
	now := l.now()
	var found *clientConn
	var highest [3]int64
	seen := 0
	for c := range l.open { // in random order
		if rank := l.rank(c, now); found == nil || slices.Compare(rank[:], highest[:]) > 0 {
			found, highest = c, rank
		}
		if seen++; seen == surplusSample {
			break
		}
	}
	return found
}

// rank orders connections by how little it hurts to close them: idle ones before others, then those
// of the address that has the most, then the longest idle or the newest.
func (l *connections) rank(c *clientConn, now int64) [3]int64 {
	siblings := int64(l.clients[c.account])
	if since := c.idleSince.Load(); since != 0 && now-since >= int64(idleGrace) {
		return [3]int64{1, siblings, now - since}
	}
	return [3]int64{0, siblings, c.opened}
}

func (l *connections) remove(c *clientConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.open[c]; !ok {
		return
	}
	delete(l.open, c)
	if l.clients[c.account]--; l.clients[c.account] == 0 {
		delete(l.clients, c.account)
	}
}

func (l *connections) gauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "lockd_http_connections",
		Help: "Connections of clients. Worry if it grows steadily: a client leaks them.",
	}, func() float64 {
		l.mu.Lock()
		defer l.mu.Unlock()
		return float64(len(l.open))
	})
}

// clientConn is the connection of a client.
type clientConn struct {
	net.Conn
	all *connections
	// account is the address under which the connection is counted; see proxies.network.
	account string
	isLocal bool
	opened  int64 // in Unix nanoseconds, as idleSince
	// idleSince is 0 while the server answers a request.
	idleSince atomic.Int64
	reading   atomic.Bool
}

// Read implements net.Conn.
func (c *clientConn) Read(b []byte) (int, error) {
	c.reading.Store(true)
	defer c.reading.Store(false)
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.all.turns.Yield(c.account)
	}
	return n, err
}

// Write implements net.Conn.
func (c *clientConn) Write(b []byte) (int, error) {
	c.all.turns.Yield(c.account)
	return c.Conn.Write(b)
}

// Close implements net.Conn.
func (c *clientConn) Close() error {
	c.all.remove(c)
	return c.Conn.Close()
}

// ConnState is for the http.Server.
func ConnState(conn net.Conn, state http.ConnState) {
	c := clientConnOf(conn)
	switch {
	case c == nil:
	case state == http.StateActive:
		c.idleSince.Store(0)
	case state == http.StateIdle:
		c.idleSince.Store(c.all.now())
	}
}

type connKey struct{}

// ConnContext is for the http.Server.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, clientConnOf(conn))
}

// clientConnOf returns nil for a connection that came through no Listener.
func clientConnOf(conn net.Conn) *clientConn {
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	c, _ := conn.(*clientConn)
	return c
}

// WouldNoticeClose reports whether the server reads from the client's connection, so that it would
// notice its closing. net/http stops reading from an HTTP/1 connection when the client sends more than
// the request.
func WouldNoticeClose(r *http.Request) bool {
	c, _ := r.Context().Value(connKey{}).(*clientConn)
	return c == nil || r.ProtoMajor > 1 || c.reading.Load()
}

// IsLocal reports whether the request came through a local Listener.
func IsLocal(r *http.Request) bool {
	c, _ := r.Context().Value(connKey{}).(*clientConn)
	return c != nil && c.isLocal
}
