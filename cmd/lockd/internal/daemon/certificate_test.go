package daemon

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/test/testenv"
)

// certificateTest is a certificate and the files that it follows.
type certificateTest struct {
	t     *testing.T
	log   bytes.Buffer
	files *Certificate
}

// withCertificate runs the test in virtual time, with a certificate for "first".
func withCertificate(t *testing.T, test func(c *certificateTest)) {
	folder := t.TempDir()
	testenv.Bubble(t, func(t *testing.T) {
		paths := &Certificate{cert: filepath.Join(folder, "crt"), key: filepath.Join(folder, "key")}
		c := &certificateTest{t: t, files: paths}
		c.write("first", time.Hour)
		files, err := LoadCertificate(c.files.cert, c.files.key)
		if err != nil {
			t.Fatal(err)
		}
		c.files = files
		c.files.logger = hclog.New(&hclog.LoggerOptions{Output: &c.log})
		c.uses("first")
		time.Sleep(certificateCheck)
		test(c)
	})
}

// write replaces both files.
func (c *certificateTest) write(name string, lifetime time.Duration) {
	c.t.Helper()
	writeCertificate(c.t, c.files.cert, c.files.key, name, lifetime)
}

func writeCertificate(t *testing.T, certFile, keyFile, name string, lifetime time.Duration) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(lifetime),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for file, block := range map[string]*pem.Block{certFile: {Type: "CERTIFICATE", Bytes: cert}, keyFile: {Type: "PRIVATE KEY", Bytes: private}} {
		if err := os.WriteFile(file+".new", pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
		// Some tools give all files the same time.
		if err := os.Chtimes(file+".new", time.Time{}, time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file+".new", file); err != nil {
			t.Fatal(err)
		}
	}
}

// uses fails the test unless a new connection gets the certificate for name.
func (c *certificateTest) uses(name string) {
	c.t.Helper()
	if pair := c.files.latest(); pair.Leaf.Subject.CommonName != name {
		c.t.Errorf("certificate for %v, want %s; log: %s", pair.Leaf.Subject, name, &c.log)
	}
}

func TestNewConnectionsUseAChangedCertificate(t *testing.T) {
	withCertificate(t, func(c *certificateTest) {
		c.write("second", time.Hour)
		c.uses("second")
		c.write("third", time.Hour)
		c.uses("second") // the files are looked at once a second
		time.Sleep(certificateCheck)
		c.uses("third")
	})
}

func TestABrokenCertificateLeavesTheOldOneInUse(t *testing.T) {
	withCertificate(t, func(c *certificateTest) {
		if err := os.WriteFile(c.files.key, []byte("half a"), 0o600); err != nil {
			c.t.Fatal(err)
		}
		c.uses("first")
		if !strings.Contains(c.log.String(), "[ERROR]") || !strings.Contains(c.log.String(), c.files.key) {
			c.t.Errorf("log: %s", &c.log)
		}
		if err := c.files.reload(); err == nil {
			c.t.Error("reload found nothing wrong")
		}
		if err := os.Remove(c.files.key); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(certificateCheck)
		c.uses("first")
		c.write("second", time.Hour)
		time.Sleep(certificateCheck)
		c.uses("second")
	})
}
