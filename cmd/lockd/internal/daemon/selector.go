package daemon

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"lockd/cmd/lockd/internal/config"
	"lockd/internal/clusterkey"
)

// statusRequestV2 is the TLS extension of RFC 6961. Java sends it, and browsers, Go and OpenSSL do not.
const statusRequestV2 = 17

// loopbackHosts are hosts of each node.
var loopbackHosts = []string{"localhost", "127.0.0.1", "::1"}

// A certificateSelector chooses the certificate for each connection to the client port.
//
// A caller gets the files of --tls-cert if they name the host that it wants. Any other caller gets a certificate of
// the cluster's own CA, with as few DNS names as possible. That is because the caller may trust a constrained copy
// of the CA that is older than this node, and one name that the copy does not permit spoils the whole certificate.
//
// A caller that sends no name (SNI) wants an IP address, with two exceptions. nginx sends no name, but checks one.
// Java sends only names that contain a dot.
type certificateSelector struct {
	port *config.ClientPort
	// files is nil without --tls-cert.
	files   *Certificate
	derived derivedCertificates
}

func newCertificateSelector(
	port *config.ClientPort, files *Certificate, clusterKeys func() *clusterkey.Keys,
) *certificateSelector {
	return &certificateSelector{
		port: port, files: files, derived: derivedCertificates{clusterKeys: clusterKeys, clock: time.Now},
	}
}

// listener returns a listener that speaks TLS on the connections of inner.
func (s *certificateSelector) listener(inner net.Listener) net.Listener {
	return tls.NewListener(inner, &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, GetCertificate: s.get,
	})
}

// get is the GetCertificate of a tls.Config.
func (s *certificateSelector) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := strings.ToLower(hello.ServerName)
	if name != "" && !isIP(name) {
		return s.forName(name)
	}
	c := caller{local: ipOf(hello.Conn.LocalAddr()), isJava: slices.Contains(hello.Extensions, statusRequestV2)}
	remote := ipOf(hello.Conn.RemoteAddr())
	c.isProxy = slices.ContainsFunc(s.port.Proxies, func(p netip.Prefix) bool { return p.Contains(remote) })
	if s.files != nil {
		if pair := s.files.latest(); s.wantsFiles(c, pair.Leaf) {
			return pair, nil
		}
	}
	return s.derived.get(s.hostsFor(c))
}

func (s *certificateSelector) forName(name string) (*tls.Certificate, error) {
	var pair *tls.Certificate
	if s.files != nil {
		if pair = s.files.latest(); pair.Leaf.VerifyHostname(name) == nil {
			return pair, nil
		}
	}
	hosts := slices.Concat(s.port.Hosts, loopbackHosts)
	_, domain, _ := strings.Cut(name, ".")
	for _, host := range []string{name, "*." + domain} {
		if slices.Contains(hosts, host) {
			return s.derived.get([]string{host})
		}
	}
	// A proxy may pass on its client's name, and check another. Other callers list the right names in their error.
	if pair != nil && namesHostOf(pair.Leaf, s.port.URL) {
		return pair, nil
	}
	return s.derived.get(hosts)
}

// A caller has sent no name.
type caller struct {
	// local is the address at which it has reached this machine. Behind NAT, it has dialled another.
	local netip.Addr
	// isProxy says that it connects from an address in --proxy.
	isProxy bool
	isJava  bool
}

// wantsFiles reports whether c should get the certificate of --tls-cert, which is leaf.
func (s *certificateSelector) wantsFiles(c caller, leaf *x509.Certificate) bool {
	if leaf.VerifyHostname(c.local.String()) == nil {
		return true
	}
	if !namesHostOf(leaf, s.port.URL) {
		return false // the files are for another name, such as that of the web page
	}
	mayWantName := c.isProxy || c.isJava && slices.ContainsFunc(leaf.DNSNames, lacksDot)
	return mayWantName || len(leaf.IPAddresses) > 0
}

// hostsFor returns the hosts of this node that c may want.
func (s *certificateSelector) hostsFor(c caller) []string {
	hosts := slices.Clone(loopbackHosts)
	for _, host := range s.port.Hosts {
		isProxyName := c.isProxy && slices.Contains(s.port.AllowedHosts, host)
		isUnsentName := c.isJava && lacksDot(host) // Java ignores the constraints of a CA that it trusts
		if isIP(host) || isProxyName || isUnsentName {
			hosts = append(hosts, host)
		}
	}
	// The configuration may contain only names, which a saved copy of the CA does not permit.
	if clusterkey.IsPrivate(c.local) {
		hosts = append(hosts, c.local.String())
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// advertisesOwnAuthority reports whether the certificate at the node's client URL comes from the cluster's own CA.
func (s *certificateSelector) advertisesOwnAuthority() bool {
	return s.files == nil || !namesHostOf(s.files.latest().Leaf, s.port.URL)
}

// validity returns the validity of --tls-cert, or else of a certificate of the cluster's own CA. It returns zero
// times if s is nil.
func (s *certificateSelector) validity() (from, until time.Time) {
	if s == nil {
		return from, until
	}
	if s.files != nil {
		return validityOf(s.files.latest())
	}
	if derived, err := s.derived.get(loopbackHosts); err == nil {
		return validityOf(derived)
	}
	return from, until
}

// namesHostOf reports whether leaf is valid for the host of the URL address.
func namesHostOf(leaf *x509.Certificate, address string) bool {
	u, err := url.Parse(address)
	return err == nil && leaf.VerifyHostname(u.Hostname()) == nil
}

func isIP(host string) bool { return net.ParseIP(host) != nil }

func lacksDot(name string) bool { return !strings.Contains(name, ".") }

// ipOf returns the zero address unless address is one of TCP.
func ipOf(address net.Addr) netip.Addr {
	tcp, _ := address.(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap().WithZone("")
}
