package lockctl

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/test/real"
)

// balancerPatience bounds each wait of the tests of HAProxy and nginx.
const balancerPatience = 30 * time.Second

// balancer is HAProxy or nginx, with the configuration of its recipe.
type balancer struct {
	t        *testing.T
	dir, url string
	// http connects from 127.0.0.2, and the balancer from 127.0.0.1.
	http *http.Client
}

// testHAProxy is the recipe haproxy.md.
func testHAProxy(t *testing.T, page string) {
	cluster := real.NewClosed(t, binaries, 3, "--proxy=127.0.0.1")
	cluster.ServeTLS()
	for _, n := range cluster.Nodes {
		n.Fsync = real.NewFsync(t)
	}
	cluster.StartAll()
	config := readBlocks(t, page)[0].Text
	checkTimeout(t, config, "timeout client")
	checkTimeout(t, config, "timeout server")
	b := startHAProxy(t, cluster, config)
	b.checkClientAddress()
	b.checkStream()

	holder := b.hold("held")
	const waiter = `{"ref":"held","run_id":"waiter","ttl":"5m","wait":"5m","poll":"%s"}`
	b.want(http.StatusAccepted, "/v1/locks/acquire", fmt.Sprintf(waiter, "1s"))
	cluster.Followers()[0].Kill()
	for range cluster.Nodes { // before HAProxy's checks have noticed
		b.want(http.StatusOK, "/v1/locks/held", "")
	}

	var session api.SessionOpened
	if err := api.Unmarshal(b.want(http.StatusCreated, "/v1/sessions", `{"ttl":"5m"}`), &session); err != nil {
		t.Fatal(err)
	}
	b.stall(cluster)
	b.want(http.StatusOK, "/v1/sessions/"+session.ID+"/keepalive", "{}")

	if err := holder(); err != nil {
		t.Errorf("lockctl run: %v\n%s", err, b.read("held.log"))
	}
	b.want(http.StatusOK, "/v1/locks/acquire", fmt.Sprintf(waiter, "25s"))
}

// checkTimeout reads a timeout, because no test can wait for the longest poll.
func checkTimeout(t *testing.T, config, setting string) {
	text := regexp.MustCompile(setting + ` (\w+)`).FindStringSubmatch(config)[1]
	if timeout, _ := time.ParseDuration(text); timeout < api.MaxPoll+30*time.Second {
		t.Errorf("%s %s is not 30 s longer than the longest poll", setting, text)
	}
}

// newBalancer returns a balancer that does not run yet, and the address on which it must listen.
func newBalancer(t *testing.T) (b *balancer, address string) {
	address = fmt.Sprint("127.0.0.1:", real.Ports(t, 1))
	b = &balancer{t: t, dir: t.TempDir(), url: "https://" + address}
	b.writeCertificates()
	return b, address
}

func startHAProxy(t *testing.T, cluster *real.Cluster, config string) *balancer {
	b, address := newBalancer(t)
	local := []string{"/etc/haproxy", b.dir, "bind :7410", "bind " + address}
	for _, n := range cluster.Nodes {
		local = append(local, n.Name+".example.com:7410", strings.TrimPrefix(n.URL, "https://"))
	}
	config = strings.NewReplacer(local...).Replace(config)
	for _, line := range regexp.MustCompile(`(?m)^ *(server|bind) .*`).FindAllString(config, -1) {
		if !strings.Contains(line, " 127.0.0.1:") {
			t.Fatalf("the test has no local address for %q", line)
		}
	}
	b.write("haproxy.cfg", config+"\n")
	b.start("haproxy", "-db", "-f", filepath.Join(b.dir, "haproxy.cfg"))
	return b
}

func (b *balancer) start(program string, args ...string) {
	b.spawn(exec.Command(program, args...), "balancer.log")
	b.await(program+" serves", func() bool {
		status, _ := b.call("/readyz", "")
		return status == http.StatusOK
	})
}

// writeCertificates gives the balancer the certificate of httptest, which the cluster's CA has not signed.
func (b *balancer) writeCertificates() {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	var user api.Credentials
	if err != nil || api.Unmarshal([]byte(real.Credentials()), &user) != nil {
		b.t.Fatalf("no key or no credentials: %v", err)
	}
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	b.write("lockd.pem", certificate+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	b.write("lockd-ca.pem", user.CA)
	b.write("balancer-ca.pem", certificate)
	b.write("token", user.Token)

	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	transport := &http.Transport{DialContext: dialer.DialContext}
	b.http = &http.Client{Transport: real.Authenticate(transport), Timeout: balancerPatience}
	transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
	transport.TLSClientConfig.RootCAs.AddCert(server.Certificate())
	b.t.Cleanup(transport.CloseIdleConnections)
}

func (b *balancer) checkClientAddress() {
	b.want(http.StatusOK, "/v1/locks/acquire", `{"ref":"address","persistent":true,"run_id":"r"}`)
	if got := b.want(http.StatusOK, "/v1/locks/address", ""); !strings.Contains(string(got), `"host":"127.0.0.2"`) {
		b.t.Errorf("the hold does not name the client's address: %s", got)
	}
}

func (b *balancer) checkStream() {
	conn, _, err := websocket.Dial(b.t.Context(), b.url+"/v1/stream", &websocket.DialOptions{HTTPClient: b.http})
	if err != nil {
		b.t.Fatal(err)
	}
	defer conn.CloseNow()
	if _, message, err := conn.Read(b.t.Context()); !strings.Contains(string(message), `"hello"`) {
		b.t.Errorf("the stream begins with %q: %v", message, err)
	}
}

// hold has lockctl hold ref until finish is called. Its output goes to the file REF.log.
func (b *balancer) hold(ref string) (finish func() error) {
	cmd := exec.Command(binaries.Lockctl(), "run", "--ttl", "15s", "--addr", b.url, "--cacert", "balancer-ca.pem",
		"--token-file", "token", ref, "--", "sh", "-c", "echo holding; cat")
	input, err := cmd.StdinPipe()
	if err != nil {
		b.t.Fatal(err)
	}
	exited := b.spawn(cmd, ref+".log")
	b.await("lockctl holds", func() bool { return strings.Contains(b.read(ref+".log"), "holding") })
	return func() error {
		input.Close()
		if <-exited; !cmd.ProcessState.Success() {
			return &exec.ExitError{ProcessState: cmd.ProcessState}
		}
		return nil
	}
}

// stall returns when HAProxy finds no node ready, because all wait for an fsync. The disks recover by
// themselves some seconds later.
func (b *balancer) stall(cluster *real.Cluster) {
	for _, n := range cluster.Nodes {
		n.Fsync.Delay(12 * time.Second)
		defer n.Fsync.Delay(0)
	}
	written := make(chan struct{})
	go func() {
		defer close(written)
		b.call("/v1/locks/acquire", `{"ref":"stalled","persistent":true,"run_id":"r"}`)
	}()
	b.t.Cleanup(func() { <-written })
	b.await("no node is ready", func() bool {
		return strings.Contains(b.read("balancer.log"), "'ready' has no server available")
	})
}

// call posts body, or gets path if there is none. The status is 0 without a response.
func (b *balancer) call(path, body string) (status int, response []byte) {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	request, _ := http.NewRequestWithContext(b.t.Context(), method, b.url+path, strings.NewReader(body))
	got, err := b.http.Do(request)
	if err != nil {
		return 0, []byte(err.Error())
	}
	defer got.Body.Close()
	response, _ = io.ReadAll(got.Body)
	return got.StatusCode, response
}

func (b *balancer) want(status int, path, body string) []byte {
	b.t.Helper()
	got, response := b.call(path, body)
	if got != status {
		b.t.Fatalf("%s: %d %s, want %d\n%s", path, got, response, status, b.read("balancer.log"))
	}
	return response
}

func (b *balancer) await(what string, done func() bool) {
	b.t.Helper()
	if !real.Poll(balancerPatience, done) {
		logs, _ := filepath.Glob(filepath.Join(b.dir, "*.log"))
		for _, log := range logs {
			b.t.Log(b.read(filepath.Base(log)))
		}
		b.t.Fatalf("not in time: %s", what)
	}
}

// spawn runs cmd until the test ends at the latest, with its output in the file log.
func (b *balancer) spawn(cmd *exec.Cmd, log string) (exited <-chan struct{}) {
	file, err := os.Create(filepath.Join(b.dir, log))
	if err != nil {
		b.t.Fatal(err)
	}
	defer file.Close()
	cmd.Dir, cmd.Stdout, cmd.Stderr = b.dir, file, file
	if exited, err = real.Spawn(cmd); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails if it has exited
		<-exited
	})
	return exited
}

func (b *balancer) write(name, text string) {
	if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

func (b *balancer) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(b.dir, name))
	return string(text)
}
