package wire

import (
	"context"
	"encoding/hex"
	"net"
	"net/http"
	"net/url"
	"strings"

	"lockd/internal/hostname"
	"lockd/internal/unixsocket"
)

// SocketScheme begins the address of a node's Unix socket. The path follows.
const SocketScheme = "unix:"

// socketDomain is the domain of host names that stand for Unix sockets, because net/http keeps
// connections by host name. Names in this domain never resolve (RFC 6761).
const socketDomain = ".unix-socket.invalid"

// httpURL returns the URL of a node for net/http.
func httpURL(node string) string {
	path, found := strings.CutPrefix(node, SocketScheme)
	if !found {
		address, _ := splitLane(node)
		return address
	}
	return "http://" + hex.EncodeToString([]byte(path)) + socketDomain
}

// socketPath returns the path of the socket for which the host name stands.
func socketPath(host string) (path string, found bool) {
	encoded, found := strings.CutSuffix(host, socketDomain)
	if !found {
		return "", false
	}
	decoded, err := hex.DecodeString(encoded)
	return string(decoded), err == nil
}

// withSockets returns a dial function that connects to Unix sockets by itself.
func withSockets(dial func(ctx context.Context, network, address string) (net.Conn, error)) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address) // net/http always adds a port
		if path, found := socketPath(host); found {
			return unixsocket.Dial(ctx, path)
		}
		return dial(ctx, network, address)
	}
}

// proxyFor returns the proxy that the environment prescribes for the request, or nil.
func proxyFor(request *http.Request) (*url.URL, error) {
	if _, found := socketPath(request.URL.Hostname()); found {
		return nil, nil
	}
	if host := request.URL.Hostname(); strings.HasSuffix(host, ".") { // NO_PROXY may name it without that dot
		same := &url.URL{Scheme: request.URL.Scheme, Host: hostname.CanonicalAddress(request.URL.Host)}
		if proxy, err := http.ProxyFromEnvironment(&http.Request{URL: same}); proxy == nil {
			return nil, err
		}
	}
	return http.ProxyFromEnvironment(request)
}
