package hostname

import (
	"net"
	"net/netip"
	"strings"
)

// Canonical returns a host in lower case and without a final dot, as TLS and certificates spell it.
// The zone of an IPv6 address stays as it is.
func Canonical(host string) string {
	if address, zone, found := strings.Cut(host, "%"); found {
		return strings.ToLower(address) + "%" + zone
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// CanonicalAddress is Canonical for a HOST or a HOST:PORT.
func CanonicalAddress(address string) string {
	if host, port, err := net.SplitHostPort(address); err == nil {
		return net.JoinHostPort(Canonical(host), port)
	}
	return Canonical(address)
}

// IsLoopback reports whether connections to host never leave this machine. It trusts no name except localhost,
// because others may come to resolve to another address.
func IsLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name gives the zero address
	return ip.Unmap().IsLoopback() || Canonical(host) == "localhost"
}
