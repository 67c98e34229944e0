package hostname

import (
	"net"
	"net/netip"
	"strings"
)

// Canonical returns a HOST or a HOST:PORT in lower case and without a final dot, as TLS and certificates spell it.
// The zone of an IPv6 address stays as it is.
func Canonical(address string) string {
	if host, port, err := net.SplitHostPort(address); err == nil {
		return net.JoinHostPort(Canonical(host), port)
	}
	if host, zone, found := strings.Cut(address, "%"); found {
		return strings.ToLower(host) + "%" + zone
	}
	return strings.ToLower(strings.TrimSuffix(address, "."))
}

// IsLoopback reports whether connections to host never leave this machine. It trusts no name except localhost,
// because others may come to resolve to another address.
func IsLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name gives the zero address
	return ip.Unmap().IsLoopback() || Canonical(host) == "localhost"
}
