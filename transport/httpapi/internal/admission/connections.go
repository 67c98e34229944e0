package admission

import (
	"context"
	"crypto/tls"
	"iter"
	"maps"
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
// one: see connections.rank.
type connections struct {
	limit  int
	report func(account string)
	// turns are taken after each read and before each write, because net/http, TLS and WebSockets compute
	// for a client before any handler knows of it.
	turns *turns.Turns
	// handshakes delays the first input of each connection, which begins its TLS handshake.
	handshakes interface{ Wait(client string) }
	began      time.Time

	mu        sync.Mutex
	open      map[*clientConn]struct{}
	clients   map[string]int
	holders   holders
	buffers   buffers
	shortages shortages
}

func newConnections(limit, bufferBytes int, report func(account string)) *connections {
	return &connections{
		limit: limit, report: report, turns: turns.New(), handshakes: turns.NewLine(), began: time.Now(),
		open: make(map[*clientConn]struct{}), clients: make(map[string]int),
		holders: holders{limit: limit, accounts: make(map[*clientConn]string), counts: make(map[string]int)},
		buffers: buffers{limit: bufferBytes, large: make(map[*clientConn]largeBuffer)},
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
		l.connections.closeEvicted(surplus)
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
	l.holders.sweep(now)
	return l.evict(maps.Keys(l.open), now, func(c *clientConn) rank { return l.rank(c, now) })
}

// A rank is higher the less it hurts to close a connection. Its first element counts most.
type rank [6]int64

// rank puts holders last. It puts unused connections first, then those of refused newcomers, and then those of the
// address that has the most. Among these it prefers the longest idle, and else the newest.
//
// Starting connections of addresses with few are closed only by age, the newest first. When a fleet reconnects, each
// would otherwise be closed during its handshake, and hardly any holder would get as far as a keepalive.
func (l *connections) rank(c *clientConn, now int64) rank {
	var idleFor int64
	if since := c.idleSince.Load(); since > c.opened || c.isUnused(now) {
		idleFor = now - since
	}
	siblings := int64(l.clients[c.account])
	isStarting := idleFor == 0 && now-c.opened < int64(startTime)
	if isStarting && siblings <= int64(min(fewSiblings, l.limit/16)) {
		siblings = 0
	}
	return rank{oneIf(!c.isHolder.Load()), oneIf(c.isUnused(now)), oneIf(c.wasRefused), siblings, idleFor, c.opened}
}

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}

// evict removes the connection with the highest rank among the first candidates, which come in random order. The
// caller holds l.mu, and must pass the result to closeEvicted.
func (l *connections) evict(candidates iter.Seq[*clientConn], now int64, rankOf func(*clientConn) rank) *clientConn {
	var found *clientConn
	var highest rank
	seen := 0
	for c := range candidates {
		if rank := rankOf(c); found == nil || slices.Compare(rank[:], highest[:]) > 0 {
			found, highest = c, rank
		}
		if seen++; seen == surplusSample {
			break
		}
	}
	if !found.isUnused(now) {
		l.shortages.record(now)
	}
	l.remove(found)
	return found
}

func (l *connections) closeEvicted(c *clientConn) {
	l.report(c.account)
	_ = c.Conn.Close() // the server gets the error
}

// remove does nothing if c was removed before. The caller holds l.mu.
func (l *connections) remove(c *clientConn) {
	if _, ok := l.open[c]; !ok {
		return
	}
	delete(l.open, c)
	l.holders.remove(c)
	l.buffers.remove(c)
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
	opened  int64 // from connections.now, as is idleSince
	// idleSince is 0 while the server answers a request.
	idleSince atomic.Int64
	reading   atomic.Bool
	isStream  atomic.Bool
	// nearDeadline is set by SetReadDeadline, on the clock of all.now. It is 0 for a far deadline, or none.
	nearDeadline atomic.Int64

	// received counts the bytes since the connection was last idle. Only Read uses readCharge: see chargeRead.
	received   atomic.Int64
	readCharge int
	// hasInput says that Read has returned input. Only Read uses it.
	hasInput bool

	// isHolder says that the connection is in all.holders. It may stay there until holdsUntil.
	isHolder   atomic.Bool
	holdsUntil atomic.Int64
	// wasRefused says that its client was refused a session, and has used none since. all.mu guards it.
	wasRefused bool
}

// isUnused reports whether the client is unlikely to miss the connection.
func (c *clientConn) isUnused(now int64) bool {
	since := c.idleSince.Load()
	return since != 0 && now-since >= int64(idleGrace) && !c.isHolder.Load()
}

// Read implements net.Conn.
func (c *clientConn) Read(b []byte) (int, error) {
	c.reading.Store(true)
	defer c.reading.Store(false)
	c.chargeRead(len(b))
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.received.Add(int64(n))
		if !c.hasInput {
			c.hasInput = true
			c.awaitHandshake()
		}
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
	c.all.mu.Lock()
	c.all.remove(c)
	c.all.mu.Unlock()
	return c.Conn.Close()
}

// ConnState is for the http.Server.
func ConnState(conn net.Conn, state http.ConnState) {
	c := clientConnOf(conn)
	switch {
	case c == nil:
	case state == http.StateActive:
		c.idleSince.Store(0)
		c.all.noteHeader(int(c.received.Load()))
	case state == http.StateIdle:
		c.idleSince.Store(c.all.now())
		c.received.Store(0)
	case state == http.StateHijacked:
		c.isStream.Store(true)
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
