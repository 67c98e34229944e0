package daemon

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"time"

	"lockd/cmd/lockd/internal/config"
	"lockd/internal/clusterkey"
	"lockd/internal/hostname"
	"lockd/transport/httpapi"
)

// loopbackHosts are hosts of each node.
var loopbackHosts = []string{"localhost", "127.0.0.1", "::1"}

// clientTLS has the certificates of the client port. Which one a caller gets depends only on the name that it sends
// (SNI) and on the configuration.
type clientTLS struct {
	port *config.ClientPort
	// files is nil without --tls-cert.
	files   *Certificate
	derived derivedCertificates
}

func newClientTLS(port *config.ClientPort, files *Certificate, clusterKeys func() *clusterkey.Keys) *clientTLS {
	return &clientTLS{port: port, files: files, derived: derivedCertificates{clusterKeys: clusterKeys, clock: time.Now}}
}

// listener returns a listener that speaks TLS on the connections of inner.
func (c *clientTLS) listener(inner net.Listener) net.Listener {
	return tls.NewListener(inner, &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"},
		GetConfigForClient: httpapi.SkipAbandoned,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return c.certificateFor(hostname.Canonical(hello.ServerName))
		},
	})
}

// certificateFor returns the certificate for a caller that has sent name, which may be empty.
func (c *clientTLS) certificateFor(name string) (*tls.Certificate, error) {
	files := c.files.latest()
	if files != nil && files.Leaf.VerifyHostname(name) == nil {
		return files, nil
	}
	hosts := slices.Concat(c.port.Hosts, loopbackHosts)
	_, domain, _ := strings.Cut(name, ".")
	for _, host := range []string{name, "*." + domain} {
		if slices.Contains(hosts, host) {
			// The caller may trust a constrained copy of the CA, and one name that it lacks would spoil the certificate.
			return c.derived.get([]string{host})
		}
	}
	if files != nil && isDefault(files.Leaf, c.port) {
		return files, nil
	}
	return c.derived.get(hosts)
}

// isDefault reports whether leaf, from --tls-cert, is the certificate for callers that send no name. One that also has
// DNS names leaves an advertised IP address to the cluster's CA, because all credentials depend on that.
func isDefault(leaf *x509.Certificate, port *config.ClientPort) bool {
	hasIP := func(host string) bool { return isIP(host) && leaf.VerifyHostname(host) == nil }
	isForPage := len(leaf.DNSNames) > 0 && isIP(port.Host())
	return leaf.VerifyHostname(port.Host()) == nil || !isForPage && slices.ContainsFunc(port.Hosts, hasIP)
}

// isAdvertised reports whether callers at the node's client URL get leaf, from --tls-cert.
func isAdvertised(leaf *x509.Certificate, port *config.ClientPort) bool {
	return leaf.VerifyHostname(port.Host()) == nil || isIP(port.Host()) && isDefault(leaf, port)
}

// advertisesOwnAuthority reports whether the certificate at the node's client URL comes from the cluster's own CA.
func (c *clientTLS) advertisesOwnAuthority() bool {
	return c.files == nil || !isAdvertised(c.files.latest().Leaf, c.port)
}

// validity returns the validity of --tls-cert, or else of a certificate of the cluster's own CA. It returns zero
// times if c is nil.
func (c *clientTLS) validity() (from, until time.Time) {
	if c == nil {
		return from, until
	}
	if c.files != nil {
		return validityOf(c.files.latest())
	}
	if derived, err := c.certificateFor(""); err == nil {
		return validityOf(derived)
	}
	return from, until
}

func isIP(host string) bool { return net.ParseIP(host) != nil }
