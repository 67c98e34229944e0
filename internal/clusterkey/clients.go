package clusterkey

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"
)

// ClientAuthority returns, in PEM form, the certificates of the authorities that clients
// must trust: one for each key, the first key's first. During a rotation clients can so
// be given the new authority before it signs. Each certificate depends on its key alone.
func (k *Keys) ClientAuthority() ([]byte, error) {
	return k.encodeAuthorities(func(*x509.Certificate) {})
}

// encodeAuthorities returns the client authority of each key in PEM form, after change has edited its template.
func (k *Keys) encodeAuthorities(change func(template *x509.Certificate)) ([]byte, error) {
	var text []byte
	for _, key := range k.all {
		template := key.authorityTemplate()
		change(template)
		authority, err := key.signAuthority(template)
		if err != nil {
			return nil, err
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Leaf.Raw})...)
	}
	return text, nil
}

func (k *key) authorityTemplate() *x509.Certificate {
	from, until := always()
	return &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "lockd client authority " + k.pin.keyID()},
		NotBefore:             from,
		NotAfter:              until,
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
}

func (k *key) signAuthority(template *x509.Certificate) (tls.Certificate, error) {
	private := k.ecdsaKey("clients' authority")
	return sign(template, template, private, private)
}

// ClientCertificate returns a certificate for the client port, which clients reach at
// hosts: DNS names and IP addresses. The first key's client authority signs it.
//
// It is valid for a year before and after now. The caller must replace it before
// Leaf.NotAfter.
func (k *Keys) ClientCertificate(hosts []string, now time.Time) (tls.Certificate, error) {
	key := k.all[0]
	authority, err := key.signAuthority(key.authorityTemplate())
	if err != nil {
		return tls.Certificate{}, err
	}
	// Clients refuse two certificates of an authority with the same serial number.
	serial := sha256.Sum256(fmt.Appendf(nil, "%d %q", now.Unix(), hosts))
	template := &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:16]),
		Subject:      pkix.Name{CommonName: "lockd"},
		NotBefore:    now.AddDate(-clientCertificateYears, 0, 0),
		NotAfter:     now.AddDate(clientCertificateYears, 0, 0),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return sign(template, authority.Leaf, key.ecdsaKey("client port"), authority.PrivateKey.(*ecdsa.PrivateKey))
}

// ecdsaKey derives a key of the curve P-256, which clients of all kinds know. About one
// number of 2^32 is not a key, so it tries the next one then (FIPS 186-5, A.2.2).
func (k *key) ecdsaKey(purpose string) *ecdsa.PrivateKey {
	for try := 0; ; try++ {
		number := derive(k.secret, fmt.Sprintf("%s %d", purpose, try), 32)
		if private, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), number); err == nil {
			return private
		}
	}
}
