package clients

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/internal/clusterkey"
	"lockd/test/badnode"
	"lockd/test/real"
)

// rereadTime is longer than a client uses its files without reading them again.
const rereadTime = 1100 * time.Millisecond

// restartWithNewCA restarts a node with a certificate from a new cluster key, and returns the CA.
func (x *trial) restartWithNewCA(n *real.Node) string {
	key, err := clusterkey.New(rand.Reader)
	x.must(err)
	ca, err := key.ClientAuthority()
	x.must(err)
	certificate, err := key.ClientCertificate([]string{"127.0.0.1"}, time.Now())
	x.must(err)
	x.restartWithCertificate(n, certificate, ca)
	return string(ca)
}

// saveCertificate returns a file with the certificate, its chain and its key.
func (x *trial) saveCertificate(certificate tls.Certificate) string {
	private, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	x.must(err)
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	for _, der := range certificate.Certificate {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	file := filepath.Join(x.TempDir(), "node.pem")
	x.must(os.WriteFile(file, text, 0o600))
	return file
}

// restartWithCertificate restarts a node with a certificate that ca has signed.
func (x *trial) restartWithCertificate(n *real.Node, certificate tls.Certificate, ca []byte) {
	file := x.saveCertificate(certificate)
	transport := &http.Transport{DisableKeepAlives: true}
	x.HTTP.Transport = real.Authenticate(transport)
	transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
	n.Kill()
	n.Args = append(n.Args, "--tls-cert="+file, "--tls-key="+file)
	n.Start()
	x.AwaitReady(n)
}

// rereadsFiles has one holder with credentials alone, and one with a CA file beside them. They reach a single node
// through a proxy, so they learn no other, and the test can make them connect again.
func rereadsFiles(x *trial) {
	node := x.Followers()[0]
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	x.must(err)
	proxy := real.NewProxy(x.T, listener, strings.TrimPrefix(node.URL, "https://"))
	address := "https://" + listener.Addr().String()

	var own api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &own))
	credentials := func(address, ca string) string {
		text, err := api.Marshal(api.Credentials{Token: own.Token, Addresses: []string{address}, CA: ca})
		x.must(err)
		return string(text)
	}
	dir := x.TempDir()
	file, caFile := filepath.Join(dir, "ci.lockd"), filepath.Join(dir, "ca.pem")
	write := func(credentials, ca string) {
		x.must(os.WriteFile(file, []byte(credentials), 0o600))
		x.must(os.WriteFile(caFile, []byte(ca), 0o600))
	}
	write(credentials(address, own.CA), own.CA)
	x.env = append(x.env, "LOCKD_ADDR=", "LOCKD_CREDENTIALS="+file)
	holders := []*driver{x.console()}
	x.env = append(x.env, "LOCKD_CACERT="+caFile)
	holders = append(holders, x.console())
	all := func(s step, want string) {
		x.Helper()
		for _, d := range holders {
			d.do(s).want(want)
		}
	}
	reconnect := func() {
		x.Helper()
		x.idle(rereadTime)
		proxy.Reset()
		all(step{Do: "holders"}, "holders .+;.+")
	}
	all(step{Do: "lock", Options: options{"shared": true}}, "held .*")

	halfWritten := string(badnode.Authority()) + own.CA[:len(own.CA)/2]
	write(credentials(address, halfWritten), halfWritten)
	reconnect()
	write(credentials("no URL", own.CA), "")
	x.must(os.Remove(caFile))
	reconnect()
	write(credentials(address, own.CA)[:100], "")
	reconnect()

	ca := x.restartWithNewCA(node)
	write(credentials(node.URL, own.CA+ca), own.CA+ca)
	x.must(listener.Close())
	reconnect()
	all(step{Do: "release"}, "released")
}

// outlivesKeyRotation follows "Rotate the cluster key" in OPERATIONS.md, and then restarts each node.
func outlivesKeyRotation(x *trial) {
	old, err := clusterkey.ReadFile(filepath.Join(filepath.Dir(x.Nodes[0].Dir), "cluster.key"))
	x.must(err)
	next, err := clusterkey.New(rand.Reader)
	x.must(err)
	ca, err := next.ClientAuthority()
	x.must(err)
	transport := &http.Transport{DisableKeepAlives: true}
	x.HTTP.Transport = real.Authenticate(transport)
	transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
	// On loopback, only a tls-cert turns TLS on. This one leaves the nodes' addresses to the cluster's CA.
	page := x.saveCertificate(*x.issue(&x509.Certificate{DNSNames: []string{"page.test"}}, nil))
	for _, n := range x.Nodes {
		n.Kill()
		key := filepath.Join(n.Dir, "cluster.key")
		x.must(old.WriteFile(key))
		n.Args = []string{"--cluster-key=" + key, "--tls-cert=" + page, "--tls-key=" + page}
	}
	x.StartAll()
	file := x.AddUser("ci", "lock prod")
	x.env = append(x.env, "LOCKD_ADDR=", "LOCKD_CREDENTIALS="+file)
	holder := x.console()
	holder.do(step{Do: "lock"}).want("held .*")

	round := func(texts ...[]byte) {
		keys, err := clusterkey.Parse(slices.Concat(texts...))
		x.must(err)
		for _, n := range x.Nodes {
			n.ReloadKeys(keys)
		}
	}
	round(old.Text(), next.Text())
	refresh := exec.Command(binaries.Lockctl(), "user", "refresh", file, "--addr=unix:"+x.Leader().Socket())
	refresh.Stderr = x.Output()
	x.must(refresh.Run())
	x.idle(rereadTime)
	round(next.Text(), old.Text())
	round(next.Text())
	for _, n := range x.Nodes {
		n.Stop()
		x.StartAll()
		holder.do(step{Do: "holders"}).want("holders .+")
	}
	holder.do(step{Do: "release"}).want("released")
}
