package daemon

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/cmd/lockd/internal/config"
	"lockd/internal/clusterkey"
)

// addressedConn is a connection to 10.0.0.4, of which only the addresses work.
type addressedConn struct {
	net.Conn
	from string
}

func (c addressedConn) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.ParseIP("10.0.0.4")} }
func (c addressedConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.from)} }

func newKeys(t *testing.T) *clusterkey.Keys {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func poolOf(t *testing.T, get func() ([]byte, error)) *x509.CertPool {
	text, err := get()
	pool := x509.NewCertPool()
	if err != nil || !pool.AppendCertsFromPEM(text) {
		t.Fatal("no CA:", err)
	}
	return pool
}

// helloOf returns the first message of a caller of that kind who wants host.
func helloOf(kind, host string) *tls.ClientHelloInfo {
	hello := &tls.ClientHelloInfo{Conn: addressedConn{from: "10.0.1.1"}}
	switch {
	case kind == "proxy":
		hello.Conn = addressedConn{from: "10.0.2.1"}
	case kind == "java":
		hello.Extensions = []uint16{statusRequestV2}
	case !isIP(host):
		hello.ServerName = host
	}
	return hello
}

func TestEachCallerGetsACertificateThatItTrusts(t *testing.T) {
	keys, company := newKeys(t), newKeys(t)
	roots := map[string]*x509.CertPool{
		"credentials": poolOf(t, keys.ClientAuthority),
		"company":     poolOf(t, company.ClientAuthority),
		"older copy": poolOf(t, func() ([]byte, error) {
			return keys.ConstrainedAuthority([]string{"n1.test", "balancer.test", "*.pool.test"})
		}),
	}
	for _, c := range []struct{ advertise, tlsCert, caller, host, trusts string }{
		{"n4.test", "", "", "n4.test", "credentials"},
		{"n4.test", "", "", "N4.test", "credentials"},
		{"n4.test", "", "", "10.0.0.4", "older copy"},
		{"n4.test", "", "", "localhost", "older copy"},
		{"n4.test", "", "", "balancer.test", "older copy"},
		{"n4.test", "", "", "a.pool.test", "older copy"},
		{"n4.test", "", "proxy", "balancer.test", "older copy"},
		{"n4", "", "", "10.0.0.4", "older copy"},
		{"n4", "", "java", "n4", "credentials"},
		{"203.0.113.4", "", "", "203.0.113.4", "credentials"},

		// A certificate for the web page.
		{"10.0.0.4", "page.test", "", "page.test", "company"},
		{"10.0.0.4", "page.test", "", "10.0.0.4", "credentials"},
		{"10.0.0.4", "page.test 10.0.0.100", "", "10.0.0.4", "credentials"},
		{"10.0.0.4", "page.test", "proxy", "balancer.test", "credentials"},
		{"n4.test", "page.test", "", "n4.test", "credentials"},
		{"n4.test", "*.page.test", "", "a.page.test", "company"},

		// A certificate for the advertised address.
		{"10.0.0.4", "10.0.0.4", "", "10.0.0.4", "company"},
		{"203.0.113.4", "203.0.113.4", "", "203.0.113.4", "company"},
		{"n4.test", "n4.test", "", "n4.test", "company"},
		{"n4.test", "n4.test", "", "10.0.0.4", "credentials"},
		{"n4.test", "n4.test", "java", "10.0.0.4", "credentials"},
		{"n4.test", "n4.test 10.0.0.100", "", "10.0.0.100", "company"},
		{"n4.test", "n4.test balancer.test", "proxy", "balancer.test", "company"},
		{"n4", "n4", "java", "n4", "company"},
	} {
		allowed := []string{"balancer.test", "*.pool.test"}
		port := &config.ClientPort{
			URL: "https://" + c.advertise + ":7410", Hosts: append([]string{c.advertise}, allowed...),
			AllowedHosts: allowed, Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.2.0/24")},
		}
		s := newCertificateSelector(port, nil, func() *clusterkey.Keys { return keys })
		if c.tlsCert != "" {
			pair, err := company.ClientCertificate(strings.Fields(c.tlsCert), time.Now())
			if err != nil {
				t.Fatal(err)
			}
			s.files = new(Certificate)
			s.files.current.Store(&pair)
		}
		got, err := s.get(helloOf(c.caller, c.host))
		if err == nil {
			_, err = got.Leaf.Verify(x509.VerifyOptions{DNSName: c.host, Roots: roots[c.trusts]})
		}
		if err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		if c.host == c.advertise && s.advertisesOwnAuthority() != (c.trusts != "company") {
			t.Errorf("%+v: new credentials get the wrong CA", c)
		}
	}
}

func TestACertificateMustKeepNamingTheAdvertisedAddress(t *testing.T) {
	dir := t.TempDir()
	files := &Certificate{cert: filepath.Join(dir, "node.crt"), key: filepath.Join(dir, "node.key")}
	writeCertificate(t, files.cert, files.key, "page.test", time.Hour)
	if err := files.Check("https://n1.test:7410"); err != nil {
		t.Errorf("a certificate for the web page: %v", err)
	}
	if files.check("https://n1.test:7410", true) == nil {
		t.Error("it may replace one for n1.test, whose clients may not trust the cluster's CA")
	}
}
