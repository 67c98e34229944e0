package admission

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"lockd/gate"
)

// A Client is who sends a request. Authentication sets User and Serial.
type Client struct {
	gate.Caller
	// ID is that of api.HeaderClientID, or zero.
	ID gate.ClientID
	// IsLocal is set for a client of the Unix socket.
	IsLocal bool
	// network is the address under which the client counts without an API token; see proxies.network.
	network string
	// conn is nil for the Unix socket, and for a request that came through no Listener.
	conn *clientConn
}

// Account returns the name under which the client's share of each limit is counted: the user, or
// without an API token the address. It is empty for clients without one behind a proxy.
func (c *Client) Account() string {
	if c.User != gate.Nobody {
		return string(c.User)
	}
	return c.network
}

// Network returns the client's IPv4 address or IPv6 network. It is empty behind a proxy and for the Unix socket.
func (c *Client) Network() string { return c.network }

// ClientOf returns the sender of r, without a user. Its Address is "" for the Unix socket. For a
// request of a proxy it is the last address in X-Forwarded-For, which the proxy has added itself.
func (l *Limits) ClientOf(r *http.Request) Client {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return Client{IsLocal: IsLocal(r)}
	}
	c := Client{Caller: gate.Caller{Address: host}, IsLocal: IsLocal(r), network: l.proxies.network(r.RemoteAddr)}
	c.conn, _ = r.Context().Value(connKey{}).(*clientConn)
	if lines := r.Header["X-Forwarded-For"]; len(lines) > 0 && c.network == "" {
		last := lines[len(lines)-1]
		if address, err := netip.ParseAddr(strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:])); err == nil {
			c.Address = address.WithZone("").String()
		}
	}
	return c
}

// proxies are the networks of machines with many clients behind them.
type proxies []netip.Prefix

// network returns the address under which the peer at remote is counted. One machine usually has a
// whole /64 of IPv6. A proxy has no share of its own: network returns "".
func (p proxies) network(remote string) string {
	port, err := netip.ParseAddrPort(remote)
	if err != nil {
		return "" // the Unix socket, or a test's connection
	}
	address := port.Addr().Unmap().WithZone("")
	if slices.ContainsFunc(p, func(known netip.Prefix) bool { return known.Contains(address) }) {
		return ""
	}
	if address.Is6() {
		if network, err := address.Prefix(64); err == nil {
			address = network.Addr()
		}
	}
	return address.String()
}
