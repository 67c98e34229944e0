package httpapi

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// connections are those of all clients. If there are too many, the server closes one for each new
// one: an idle one if it can, and one of the address that has the most.
type connections struct {
	limit   int
	proxies Proxies
	log     *limitLog
	// turns are those of TLS handshakes.
	turns *turns

	mu      sync.Mutex
	open    map[*clientConn]struct{}
	clients map[netip.Addr]int
}

func newConnections(limit int, proxies Proxies, log *limitLog) *connections {
	return &connections{
		limit: limit, proxies: proxies, log: log, turns: newTurns(max(1, runtime.GOMAXPROCS(0)/2)),
		open: make(map[*clientConn]struct{}), clients: make(map[netip.Addr]int),
	}
}

// Listener returns l for the http.Server that HTTPServer returns. It limits the connections of
// clients. Put TLS, if any, around the returned listener.
func (s *Server) Listener(l net.Listener) net.Listener { return &listener{l, s.connections, false} }

// LocalListener is Listener for the Unix socket Config.Socket. Its clients may do what others may
// not, so l must accept connections of this machine's administrators only.
func (s *Server) LocalListener(l net.Listener) net.Listener {
	return &listener{l, s.connections, true}
}

type listener struct {
	net.Listener
	connections *connections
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
		// An error means that the connection has ended.
		_, _ = buffered.SetReadBuffer(socketBytes), buffered.SetWriteBuffer(socketBytes)
	}
	c := &clientConn{Conn: conn, all: l.connections, isLocal: l.isLocal, address: l.connections.proxies.client(conn.RemoteAddr().String()), opened: time.Now().UnixNano()}
	c.idleSince.Store(c.opened)
	if surplus := l.connections.add(c); surplus != nil {
		l.connections.log.report(surplus.address.String(), l.connections.limit)
		_ = surplus.Close() // the server gets the error
	}
	return c, nil
}

// add adds a connection. It returns the one to close, if that makes too many.
func (l *connections) add(c *clientConn) *clientConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[c] = struct{}{}
	l.clients[c.address]++
	if len(l.open) <= l.limit {
		return nil
	}
	now := time.Now().UnixNano()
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
	siblings := int64(l.clients[c.address])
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
	if l.clients[c.address]--; l.clients[c.address] == 0 {
		delete(l.clients, c.address)
	}
}

func (l *connections) count() float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return float64(len(l.open))
}

// clientConn is the connection of a client.
type clientConn struct {
	net.Conn
	all     *connections
	address netip.Addr
	isLocal bool  // through LocalListener
	opened  int64 // in Unix nanoseconds, as idleSince
	// idleSince is 0 while the server answers a request.
	idleSince atomic.Int64
	reading   atomic.Bool
	// hasRead is set by the first byte. handshaking is set from the client's first TLS record until the
	// connection carries requests, and hasTurn while the server computes.
	hasRead, handshaking, hasTurn atomic.Bool
}

// Read implements net.Conn. The answer to a TLS ClientHello takes a key exchange and a signature, and
// any stranger can ask for hundreds at once. So the server computes it in the client's turn, which
// lasts until it next uses the connection.
func (c *clientConn) Read(b []byte) (int, error) {
	const handshakeRecord = 22 // RFC 8446, section 5.1
	c.endTurn()
	c.reading.Store(true)
	defer c.reading.Store(false)
	n, err := c.Conn.Read(b)
	if n > 0 && !c.hasRead.Swap(true) {
		c.handshaking.Store(b[0] == handshakeRecord && c.address.IsValid())
	}
	if n > 0 && c.handshaking.Load() {
		c.all.turns.groupOf(c.address.String()) <- struct{}{}
		c.hasTurn.Store(true)
	}
	return n, err
}

// Write implements net.Conn.
func (c *clientConn) Write(b []byte) (int, error) {
	c.endTurn()
	return c.Conn.Write(b)
}

func (c *clientConn) endTurn() {
	if c.hasTurn.CompareAndSwap(true, false) {
		<-c.all.turns.groupOf(c.address.String())
	}
}

// Close implements net.Conn.
func (c *clientConn) Close() error {
	c.endTurn()
	c.all.remove(c)
	return c.Conn.Close()
}

// noteState is the ConnState of the http.Server.
func noteState(conn net.Conn, state http.ConnState) {
	c := clientConnOf(conn)
	switch {
	case c == nil:
	case state == http.StateActive:
		c.handshaking.Store(false)
		c.endTurn()
		c.idleSince.Store(0)
	case state == http.StateIdle:
		c.idleSince.Store(time.Now().UnixNano())
	}
}

type connKey struct{}

// withConn is the ConnContext of the http.Server.
func withConn(ctx context.Context, conn net.Conn) context.Context {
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

// wouldNoticeEnd reports whether the server reads from the client's connection, so that it would
// notice its end. net/http stops reading from an HTTP/1 connection when the client sends more than
// the request.
func wouldNoticeEnd(r *http.Request) bool {
	c, _ := r.Context().Value(connKey{}).(*clientConn)
	return c == nil || r.ProtoMajor > 1 || c.reading.Load()
}
