package browser

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"lockd/internal/clusterkey"
	"lockd/test/real"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// newCompanyCertificate returns a file with a certificate for name and its key, and the CA that has signed it.
func newCompanyCertificate(t *testing.T, name string) (file string, authority []byte) {
	company := must(clusterkey.New(rand.Reader))
	pair := must(company.ClientCertificate([]string{name}, time.Now()))
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})
	key := must(x509.MarshalPKCS8PrivateKey(pair.PrivateKey))
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	file = filepath.Join(t.TempDir(), "company.pem")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file, must(company.ClientAuthority())
}

// newBrowserThatTrusts imports the CAs as docs/PAGE.md says. In that browser, each name below .test is 127.0.0.1.
func newBrowserThatTrusts(t *testing.T, authorities ...[]byte) *tab {
	if _, err := exec.LookPath("certutil"); err != nil {
		t.Skip("certutil is missing: run 'make deps SUITE=browser'")
	}
	home := t.TempDir()
	store := filepath.Join(home, ".pki", "nssdb")
	if err := os.MkdirAll(store, 0o700); err != nil {
		t.Fatal(err)
	}
	certutil := func(input []byte, args ...string) {
		cmd := exec.Command("certutil", append([]string{"-d", "sql:" + store}, args...)...)
		cmd.Stdin = strings.NewReader(string(input))
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", cmd, err, output)
		}
	}
	certutil(nil, "-N", "--empty-password")
	for i, authority := range authorities {
		certutil(authority, "-A", "-a", "-t", "C,,", "-n", fmt.Sprint("ca", i))
	}
	return newBrowser(t, chromedp.Env("HOME="+home), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP *.test 127.0.0.1"))
}

func withHost(url, host string) string { return strings.Replace(url, "127.0.0.1", host, 1) }

func TestThePageOpensWithTheImportedCAWhichVouchesForNoOtherSite(t *testing.T) {
	// On loopback, a node speaks TLS only if it has a tls-cert.
	file, companyCA := newCompanyCertificate(t, "company.test")
	flags := []string{"--tls-cert=" + file, "--tls-key=" + file, "--allow-host=locks.test"}
	c := &cluster{real.NewClosed(t, binaries, 3, flags...), t, make(map[string]string)}
	for _, n := range c.Nodes {
		n.URL = strings.Replace(n.URL, "http:", "https:", 1)
	}
	first, later := c.Nodes[0], c.Nodes[2]
	c.StartAll()
	c.post("/v1/access/close", "{}")
	c.acquire("prod/db", "deploy", "ci", "", "")
	credentials := c.user("ana", "read *")
	ca := exec.Command(binaries.Lockctl(), "ca", "--addr", "unix:"+first.Socket())
	ca.Env = []string{}
	b := newBrowserThatTrusts(t, must(ca.Output()), companyCA)
	later.Kill()
	later.Args = []string{"--allow-host=later.test"} // a name that the copy lacks, as that of a later member
	later.Start()
	c.AwaitReady(c.Nodes...)

	for _, at := range []struct {
		node *real.Node
		host string
	}{
		{first, "127.0.0.1"}, {first, "localhost"}, {first, "locks.test"}, {first, "company.test"},
		{later, "localhost"}, {later, "locks.test"},
	} {
		b.open("about:blank")
		b.open(withHost(c.link(at.node, credentials), at.host)) // it fails at a warning
		b.sees("body", "prod/db")
	}

	// A site with a certificate that the cluster key has signed.
	keys := must(clusterkey.ReadFile(filepath.Join(filepath.Dir(first.Dir), "cluster.key")))
	for host, isTrusted := range map[string]bool{"locks.test": true, "bank.test": false, "www.locks.test": false} {
		site := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "welcome")
		}))
		certificate := must(keys.ClientCertificate([]string{host}, time.Now()))
		site.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
		site.Config.ErrorLog = log.New(io.Discard, "", 0)
		site.StartTLS()
		t.Cleanup(site.Close)
		ctx, cancel := context.WithTimeout(b.ctx, patience)
		_, err := chromedp.Run(ctx, chromedp.Navigate(withHost(site.URL, host)))
		cancel()
		if isTrusted && err != nil {
			t.Errorf("%s: %v", host, err)
		}
		if !isTrusted && !strings.Contains(fmt.Sprint(err), "ERR_CERT_") {
			t.Errorf("%s: %v, want a refusal of the certificate", host, err)
		}
	}
}
