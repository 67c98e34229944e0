package etcd

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"time"
)

// The names of the certificates. Each is also the name of a file, which holds the certificate and its key.
const (
	caName   = "ca"
	nodeName = "node"
	userName = "bench"
)

func certificateFile(dir, name string) string { return filepath.Join(dir, name+".pem") }

// writeCertificates writes a new CA, a certificate for all nodes and one for the user. It returns the
// TLS configuration of etcd's administrator. All keys are ECDSA P-256, like those of lockd's client port.
func writeCertificates(dir string) (*tls.Config, error) {
	ca, err := issue(dir, caName, nil)
	if err != nil {
		return nil, err
	}
	for _, name := range []string{nodeName, userName} {
		if _, err := issue(dir, name, ca); err != nil {
			return nil, err
		}
	}
	root, err := issue(dir, "root", ca)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{*root}}
	config.RootCAs.AddCert(ca.Leaf)
	return config, nil
}

// issue writes a certificate that ca has signed, or a new CA if ca is nil. The file of a CA has no key.
func issue(dir, name string, ca *tls.Certificate) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 0, 1),
		IsCA: ca == nil, BasicConstraintsValid: true,
	}
	signer := ca
	if ca == nil {
		signer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, signer.Leaf, key.Public(), signer.PrivateKey)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	keyText := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	pair, err := tls.X509KeyPair(text, keyText)
	if err != nil {
		return nil, err
	}
	if ca != nil {
		text = append(text, keyText...)
	}
	return &pair, os.WriteFile(certificateFile(dir, name), text, 0o600)
}
