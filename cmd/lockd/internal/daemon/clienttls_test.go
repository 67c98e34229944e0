package daemon

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/cmd/lockd/internal/config"
	"lockd/internal/clusterkey"
)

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

func portAt(advertise string) *config.ClientPort {
	return &config.ClientPort{
		URL: "https://" + advertise + ":7410", Hosts: []string{advertise, "balancer.test", "*.pool.test", "10.0.0.100"},
	}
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
	for _, c := range []struct{ advertise, tlsCert, sends, checks, trusts string }{
		{"n4.test", "", "n4.test", "n4.test", "credentials"},
		{"n4.test", "", "localhost", "localhost", "older copy"},
		{"n4.test", "", "balancer.test", "balancer.test", "older copy"},
		{"n4.test", "", "a.pool.test", "a.pool.test", "older copy"},
		{"n4.test", "", "", "balancer.test", "credentials"},
		{"n4.test", "", "other.test", "balancer.test", "credentials"},
		{"n4.test", "", "", "10.0.0.100", "credentials"},
		{"n4", "", "", "n4", "credentials"},
		{"10.0.0.4", "", "", "10.0.0.4", "older copy"},
		{"203.0.113.4", "", "", "203.0.113.4", "credentials"},

		// A certificate for the web page.
		{"10.0.0.4", "page.test", "page.test", "page.test", "company"},
		{"10.0.0.4", "page.test", "", "10.0.0.4", "credentials"},
		{"10.0.0.4", "balancer.test", "", "10.0.0.4", "credentials"},
		{"10.0.0.4", "page.test 10.0.0.99", "", "10.0.0.4", "credentials"},
		{"10.0.0.4", "page.test 10.0.0.100", "", "10.0.0.4", "credentials"},
		{"n4.test", "page.test 10.0.0.100", "", "10.0.0.100", "company"},
		{"n4.test", "page.test", "n4.test", "n4.test", "credentials"},
		{"n4.test", "*.page.test", "a.page.test", "a.page.test", "company"},

		// A certificate for a forwarded address.
		{"n4.test", "10.0.0.100", "", "10.0.0.100", "company"},
		{"n4.test", "10.0.0.100", "n4.test", "n4.test", "credentials"},
		{"10.0.0.4", "10.0.0.100", "", "10.0.0.100", "company"},

		// A certificate for the advertised address.
		{"10.0.0.4", "10.0.0.4", "", "10.0.0.4", "company"},
		{"n4.test", "n4.test", "n4.test", "n4.test", "company"},
		{"n4.test", "n4.test", "localhost", "localhost", "credentials"},
		{"n4.test", "n4.test 10.0.0.99", "", "10.0.0.99", "company"},
		{"n4.test", "n4.test balancer.test", "", "balancer.test", "company"},
		{"n4", "n4", "", "n4", "company"},
	} {
		port := portAt(c.advertise)
		s := newClientTLS(port, nil, func() *clusterkey.Keys { return keys })
		if c.tlsCert != "" {
			pair, err := company.ClientCertificate(strings.Fields(c.tlsCert), time.Now())
			if err != nil {
				t.Fatal(err)
			}
			s.files = new(Certificate)
			s.files.current.Store(&pair)
		}
		got, err := s.certificateFor(c.sends)
		if err == nil {
			_, err = got.Leaf.Verify(x509.VerifyOptions{DNSName: c.checks, Roots: roots[c.trusts]})
		}
		if err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		if c.checks == c.advertise && s.advertisesOwnAuthority() != (c.trusts != "company") {
			t.Errorf("%+v: new credentials get the wrong CA", c)
		}
	}
}

func TestACertificateMustKeepNamingTheAdvertisedAddress(t *testing.T) {
	dir := t.TempDir()
	files := &Certificate{cert: filepath.Join(dir, "node.crt"), key: filepath.Join(dir, "node.key")}
	writeCertificate(t, files.cert, files.key, "page.test", time.Hour)
	if err := files.Check(portAt("n1.test")); err != nil {
		t.Errorf("a certificate for the web page: %v", err)
	}
	if files.check(portAt("n1.test"), true) == nil {
		t.Error("it may replace one for n1.test, whose clients may not trust the cluster's CA")
	}
}

func TestACertificateForAForwardedAddressMustNotHideTheAdvertisedOne(t *testing.T) {
	pair, err := newKeys(t).ClientCertificate([]string{"10.0.0.100"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	file := filepath.Join(t.TempDir(), "both.pem")
	text := slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Leaf.Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	if err := cmp.Or(err, os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	files := &Certificate{cert: file, key: file}
	if err := files.Check(portAt("n1.test")); err != nil {
		t.Errorf("credentials send the name n1.test: %v", err)
	}
	if files.Check(portAt("10.0.0.4")) == nil {
		t.Error("credentials send no name, so they get this certificate and refuse it")
	}
}
