package clienttest

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/client"
	"lockd/client/internal/testnodes"
)

const (
	startWait = 30 * time.Second
	closeWait = time.Second // the test may have stopped the node
)

// Node is a cluster of one node, without users. It is stopped and deleted when its test ends.
type Node struct {
	// URL is for client.Config.Addrs, or for LOCKD_ADDR.
	URL string

	tb    testing.TB
	cmd   *exec.Cmd
	ended chan struct{}
}

// Start returns an empty node that is ready, on a free port. client.Default does not use the node, and logs a
// warning if it takes a lock during the test.
func Start(tb testing.TB) *Node {
	tb.Helper()
	dir, err := os.MkdirTemp("", "lockd") // that of tb can be too long for a socket
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	listen, peer := freeAddresses(tb)
	var log bytes.Buffer
	cmd := exec.Command("lockd", "--data-dir", filepath.Join(dir, "data"), "--socket", filepath.Join(dir, "socket"),
		"--listen", listen, "--peer-listen", peer, "--initial-cluster", "n1="+peer)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "LOCKD_") })
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		tb.Fatalf("clienttest needs the program lockd: %v", err)
	}
	n := &Node{URL: "http://" + listen, tb: tb, cmd: cmd, ended: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // the log tells why it has ended
		close(n.ended)
	}()
	tb.Cleanup(n.Stop)
	tb.Cleanup(testnodes.Add(n.URL))
	if !n.awaitReady() {
		n.Stop()
		tb.Fatalf("the node has not started:\n%s", &log)
	}
	return n
}

// Client returns a new client of the node, which is closed when the test ends. It reads no LOCKD_ variable.
func (n *Node) Client() *client.Client {
	n.tb.Helper()
	c, err := client.New(client.Config{Addrs: []string{n.URL}})
	if err != nil {
		n.tb.Fatal(err)
	}
	n.tb.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), closeWait)
		defer cancel()
		_ = c.Close(ctx) // the node is deleted next
	})
	return c
}

// Stop kills the node, so that a test can see what its program does in an outage.
func (n *Node) Stop() {
	_ = n.cmd.Process.Kill() // it may have ended
	<-n.ended
}

func (n *Node) awaitReady() bool {
	asker := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for deadline := time.Now().Add(startWait); time.Now().Before(deadline); {
		if response, err := asker.Get(n.URL + "/readyz"); err == nil {
			if _ = response.Body.Close(); response.StatusCode == http.StatusOK {
				return true
			}
		}
		select {
		case <-n.ended:
			return false
		case <-time.After(20 * time.Millisecond):
		}
	}
	return false
}

func freeAddresses(tb testing.TB) (first, second string) {
	tb.Helper()
	for _, address := range []*string{&first, &second} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			tb.Fatal(err)
		}
		defer listener.Close()
		*address = listener.Addr().String()
	}
	return first, second
}
