package e2e

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// lockd runs a node that must end by itself with the given exit code. It returns the output.
func lockd(t *testing.T, want int, env []string, args ...string) string {
	t.Helper()
	var said bytes.Buffer
	cmd := exec.Command(binaries.Lockd(), args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = t.TempDir(), env, &said, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if got := exit(cmd); got != want {
		t.Fatalf("lockd %v: exit %d, want %d\n%s", args, got, want, &said)
	}
	return said.String()
}

func TestANodeRefusesTheDataDirectoryOfAnother(t *testing.T) {
	c := real.Start(t, binaries, 1)
	dir := c.Nodes[0].Dir
	c.Nodes[0].Stop()
	port := real.Ports(t, 2)
	listen := []string{fmt.Sprintf("--listen=127.0.0.1:%d", port), fmt.Sprintf("--peer-listen=127.0.0.1:%d", port+1), "--data-dir=" + dir}
	if said := lockd(t, 1, nil, append(listen, "--name=other")...); !strings.Contains(said, "n1") {
		t.Errorf("another node's folder: %s", said)
	}
	c.Nodes[0].Start()
	held := newCaller(t, c).acquireKey("k", "r")
	if held.Token == 0 {
		t.Errorf("%+v", held)
	}
}

// The second process must not even reach the other members, which would take it for a copy.
func TestADirectoryServesOneProcess(t *testing.T) {
	c := real.Start(t, binaries, 3)
	for _, n := range c.Nodes {
		port := real.Ports(t, 2)
		said := lockd(t, 1, nil, "--data-dir="+n.Dir, fmt.Sprintf("--listen=127.0.0.1:%d", port), fmt.Sprintf("--peer-listen=127.0.0.1:%d", port+1))
		if !strings.Contains(said, "data directory is in use") {
			t.Errorf("%s", said)
		}
	}
	c.AwaitReady(c.Nodes...)
}

func TestTheErrorForATakenPortSaysWhatToDo(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	free := fmt.Sprintf("127.0.0.1:%d", real.Ports(t, 1))
	for _, flags := range [][2]string{{"--listen", "--peer-listen"}, {"--peer-listen", "--listen"}} {
		said := lockd(t, 1, nil, "--dev", flags[0]+"="+taken.Addr().String(), flags[1]+"="+free)
		if !strings.Contains(said, "give another "+flags[0]) {
			t.Errorf("%s", said)
		}
	}
}

func TestAnOpenPortWithTLSIsNotAdvertisedWithoutIt(t *testing.T) {
	if said := lockd(t, 64, nil, "--listen=0.0.0.0:7410", "--advertise=http://h:7410"); !strings.Contains(said, "https://h:7410") || !strings.Contains(said, "--insecure") {
		t.Errorf("%s", said)
	}
}

func TestClientsMayUseTLSAndHaveNoAccessToThePeerPort(t *testing.T) {
	files := newCertificates(t)
	c := real.New(t, binaries, 3, "--tls-cert="+files.cert, "--tls-key="+files.key)
	c.HTTP.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool(t, files.authority)}}
	for _, n := range c.Nodes {
		n.URL = "https://" + strings.TrimPrefix(n.URL, "http://")
	}
	c.StartAll()
	k := newCaller(t, c)
	k.acquireKey("k", "holder")
	k.refused(api.CodeOccupied, "/v1/keys/acquire", api.KeyAcquire{Key: "k", Persistent: true, RunID: "other"})
	newTool(t, c).run(0, "key", "get", "k", "--cacert", files.authority)
	newTool(t, c).run(0, "run", "r", "--cacert", files.authority, "--", "true")

	pair, err := tls.LoadX509KeyPair(files.cert, files.key)
	if err != nil {
		t.Fatal(err)
	}
	for _, mine := range [][]tls.Certificate{nil, {pair}} {
		connection, err := tls.Dial("tcp", c.Nodes[0].PeerAddr, &tls.Config{InsecureSkipVerify: true, Certificates: mine})
		if err != nil {
			continue
		}
		_ = connection.SetDeadline(time.Now().Add(callTimeout))
		if _, err := connection.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the peer port accepts a connection without a member's certificate: %v", err)
		}
		_ = connection.Close()
	}
}

func TestANodeReadsItsConfigurationFile(t *testing.T) {
	dir, port := t.TempDir(), real.Ports(t, 2)
	file := filepath.Join(dir, "lockd.yaml")
	text := fmt.Sprintf("name: solo\ndata-dir: %s/data\nlisten: 127.0.0.1:%d\npeer-listen: 127.0.0.1:%d\nlog-format: json\n", dir, port, port+1)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if said := lockd(t, 64, nil, "--config", file, "--log-level", "loud"); !strings.Contains(said, "--log-level") {
		t.Errorf("%s", said)
	}
	if err := os.WriteFile(file, []byte(text+"shard: 7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if said := lockd(t, 64, []string{"LOCKD_CONFIG=" + file}); !strings.Contains(said, `unknown key "shard"`) {
		t.Errorf("%s", said)
	}
}
