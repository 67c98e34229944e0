package lockctl

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/internal/clusterkey"
	"lockd/test/real"
)

// writePageCertificate writes page.pem, with a certificate for page.test and its key.
func writePageCertificate(t *testing.T, dir string) (file string) {
	company, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := company.ClientCertificate([]string{"page.test"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	file = filepath.Join(dir, "page.pem")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

const savedCopy = `
lockctl ca --addr $N1_SOCKET >copy.pem
lockctl user add ci --allow 'lock *' --addr $N1_SOCKET --file ci.lockd
cp ci.lockd before.lockd

: The copy works at each address, and for the names that it was made for.
for url in $N1 $N2 $N3; do
	lockctl run job --addr $url --credentials ci.lockd -- true
	lockctl run job --addr $url --credentials ci.lockd --cacert copy.pem -- true
done
get() { curl -fsS --noproxy '*' --cacert copy.pem --connect-to ::${1#https://} https://$2/livez; }
get $N2 localhost
get $N1 first.test
get $N3 127.0.0.1
get $N3 third.test
if get $N3 first.test; then exit 1; fi

: Away from a node, the output is the same.
LOCKD_ADDR=$N1 LOCKD_CREDENTIALS=ci.lockd lockctl ca | cmp - copy.pem

: Credentials keep the original, even if they are given the copy.
ca() { grep -o '"ca":"[^"]*"' $1; }
lockctl user refresh ci.lockd --addr $N1 --cacert copy.pem
test "$(ca ci.lockd)" = "$(ca before.lockd)"
sed 's/,"ca":"[^"]*"//' before.lockd >ci.lockd
if ca ci.lockd; then exit 1; fi
lockctl user refresh ci.lockd --addr $N1 --cacert copy.pem
test "$(ca ci.lockd)" = "$(ca before.lockd)"
cat copy.pem page.pem >both.pem
lockctl user add late --addr $N1_SOCKET --cacert both.pem --file late.lockd
[[ $(ca late.lockd) = "$(ca before.lockd | sed 's/"$//')"-----BEGIN* ]]
`

// The nodes have a certificate for the web page, which must not get in the way of anything else.
func TestASavedCopyOfTheCAWorksAndStaysOutOfCredentials(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is missing")
	}
	dir := t.TempDir()
	file := writePageCertificate(t, dir)
	cluster := real.NewClosed(t, binaries, 3, "--tls-cert="+file, "--tls-key="+file)
	cmd := exec.Command("bash", "-exo", "pipefail", "-c", savedCopy)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + filepath.Dir(binaries.Lockctl()) + ":" + os.Getenv("PATH")}
	for _, n := range cluster.Nodes {
		n.URL = strings.Replace(n.URL, "http:", "https:", 1)
		name := strings.ToUpper(n.Name)
		cmd.Env = append(cmd.Env, name+"="+n.URL, name+"_SOCKET=unix:"+n.Socket())
	}
	n2, n3 := cluster.Nodes[1], cluster.Nodes[2]
	n2.Args = []string{"--advertise=" + strings.Replace(n2.URL, "127.0.0.1", "localhost", 1)}
	n3.Args = []string{"--allow-host=third.test"} // n1 must ask n3 for it
	cluster.Nodes[0].Args = []string{"--allow-host=first.test"}
	cluster.StartAll()
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, output)
	}
}
