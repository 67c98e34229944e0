package clients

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
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// issue returns a certificate with a new key, followed by the chain of its issuer. If issuer is nil, the certificate
// signs itself.
func (x *trial) issue(template *x509.Certificate, issuer *tls.Certificate) *tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	x.must(err)
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	x.must(err)
	leaf, err := x509.ParseCertificate(der)
	x.must(err)
	return &tls.Certificate{Certificate: append([][]byte{der}, issuer.Certificate...), PrivateKey: key, Leaf: leaf}
}

// issueCA leaves out the key usage, as "openssl req -x509" does. By default, Python 3.13 refuses such a CA.
func (x *trial) issueCA(name string, issuer *tls.Certificate) *tls.Certificate {
	return x.issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
	}, issuer)
}

func pemOf(c *tls.Certificate) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Leaf.Raw}))
}

func trustsIntermediateCA(x *trial) {
	root := x.issueCA("root", nil)
	intermediate := x.issueCA("intermediate", root)
	certificate := x.issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: "node"}, DNSNames: []string{"locks"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}, intermediate)
	certificate.Certificate = certificate.Certificate[:2] // nodes do not send the root
	node, ca := x.Followers()[0], pemOf(intermediate)
	x.restartWithCertificate(node, *certificate, []byte(ca))

	var own api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &own))
	credentials := func(ca string) string {
		text, err := api.Marshal(api.Credentials{Token: own.Token, Addresses: []string{node.URL}, CA: ca})
		x.must(err)
		return string(text)
	}
	env := append(x.env, "LOCKD_ADDR=", "LOCKD_CREDENTIALS="+credentials(ca))
	locksWith := func(variables ...string) {
		x.Helper()
		x.env = slices.Concat(env, variables)
		d := x.console()
		d.do(step{Do: "lock"}).want("held .*")
		d.do(step{Do: "release"}).want("released")
	}
	locksWith()

	file := filepath.Join(x.TempDir(), "ca.pem")
	x.must(os.WriteFile(file, []byte(pemOf(x.issueCA("sibling", root))), 0o600))
	x.env = append(x.env, "LOCKD_CACERT="+file)
	x.console().do(step{Do: "lock", Options: options{"wait": 1}}).want("(?i)(unavailable|refused|failed) .*certif.*")
	x.must(os.WriteFile(file, []byte(ca), 0o600))
	locksWith("LOCKD_CACERT=" + file)

	if x.language == "TypeScript" { // allowPartialTrustChain must not hide these CAs
		x.must(os.WriteFile(file, []byte(pemOf(root)), 0o600))
		locksWith("LOCKD_CREDENTIALS="+credentials(""), "NODE_EXTRA_CA_CERTS="+file)
	}

	x.command = x.withHosts(x.command, "127.0.0.9") // only the proxy reaches the node
	locksWith("LOCKD_ADDR="+strings.Replace(node.URL, "127.0.0.1", "locks", 1),
		"https_proxy="+x.startProxy(), "HTTPS_PROXY=", "NO_PROXY=", "no_proxy=")
}
