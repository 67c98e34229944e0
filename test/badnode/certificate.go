package badnode

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"
)

// authority signs the expired certificates.
var authority = sync.OnceValues(func() (*x509.Certificate, *ecdsa.PrivateKey) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic("badnode: " + err.Error())
	}
	a := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		Subject: pkix.Name{CommonName: "badnode"}, // RFC 5280 requires a name, and Java enforces that
		IsCA:    true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	return sign(a, a, key, key), key
})

func sign(c, parent *x509.Certificate, key, parentKey *ecdsa.PrivateKey) *x509.Certificate {
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), parentKey)
	if err != nil {
		panic("badnode: " + err.Error())
	}
	signed, err := x509.ParseCertificate(der)
	if err != nil {
		panic("badnode: " + err.Error())
	}
	return signed
}

// Authority returns the PEM certificate that a client must trust, so that only time is wrong
// with the certificates of StartTLS.
func Authority() []byte {
	a, _ := authority()
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Raw})
}

// StartTLS starts a proxy before a good node. Its certificate is valid between these times.
func StartTLS(t testing.TB, good string, notBefore, notAfter time.Time) string {
	node, err := url.Parse(good)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	a, parentKey := authority()
	leaf := sign(&x509.Certificate{
		SerialNumber: big.NewInt(2), NotBefore: notBefore, NotAfter: notAfter,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, KeyUsage: x509.KeyUsageDigitalSignature,
	}, a, key, parentKey)
	return startTLS(t, httputil.NewSingleHostReverseProxy(node), &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key})
}

// startTLS uses a certificate of an unknown authority if certificate is nil.
func startTLS(t testing.TB, h http.Handler, certificate *tls.Certificate) string {
	server := httptest.NewUnstartedServer(h)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	if certificate != nil {
		server.TLS = &tls.Config{Certificates: []tls.Certificate{*certificate}}
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}
