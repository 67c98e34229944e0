package fault

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"lockd/test/real"
)

// All nodes move at once, to names. The second gets the address of the first, and the first name
// server never answers, so that each look-up takes 5 s.
func TestLocksStayWhenAllNodesMoveBehindASlowNameServer(t *testing.T) {
	if !real.Long() {
		t.Skip("part of 'make fault'")
	}
	needNamespaces(t)
	network := newNetwork(t, 3)
	c := network.cluster()
	c.StartAll()
	t.Setenv("LOCKD_CREDENTIALS", real.Credentials())
	acquire := func(prefix []string, url, run string, want int) {
		t.Helper()
		line := slices.Concat(prefix, []string{binaries.Lockctl(), "key", "acquire", "--persistent", "kept", "--timeout=30s", "--run-id", run, "--addr", url})
		cmd := exec.Command(line[0], line[1:]...)
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != want {
			t.Errorf("%s: %v, want %d: %s", url, cmd.ProcessState, want, out)
		}
	}
	acquire(nil, c.Nodes[0].URL, "holder", 0)
	for _, n := range c.Nodes {
		n.Stop()
	}
	resolvers := network.serveNames(t)
	for i, n := range c.Nodes {
		machine := (i + 2) % 3
		n.Prefix = []string{"ip", "netns", "exec", network.space(machine), "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, resolvers}
		n.URL, n.PeerAddr = fmt.Sprintf("https://%s:%d", network.address(machine+1), clientPort), network.peerAddr(machine)
		n.Args = []string{"--initial-cluster=", fmt.Sprintf("--peer-advertise=m%d.test:%d", machine+1, peerPort), fmt.Sprintf("--peer=n1=m3.test:%d", peerPort)}
		n.Launch()
	}
	c.AwaitReady(c.Nodes...)
	for _, n := range c.Nodes {
		acquire(nil, n.URL, "other", 75)
	}
	acquire(c.Nodes[0].Prefix, fmt.Sprintf("https://m1.test:%d", clientPort), "other", 75) // lockctl waits for the name, too
}

// serveNames returns a resolv.conf whose second server has the addresses of m1.test to m3.test.
// "ip netns exec" gives each process mounts of its own, so the file replaces no other process's.
func (n *network) serveNames(t *testing.T) string {
	for node := range n.nodes {
		n.firewall(node, "-A", "INPUT", "-p", "udp", "--dport", "53", "-j", "DROP")
	}
	server, err := net.ListenPacket("udp", n.hub(53))
	file := filepath.Join(t.TempDir(), "resolv.conf")
	if err = errors.Join(err, os.WriteFile(file, fmt.Appendf(nil, "nameserver %s\nnameserver %s\n", n.address(1), n.address(254)), 0o644)); err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() { _ = server.Close(); serving.Wait() })
	serving.Go(func() {
		// RFC 1035, section 4.1: a header of 12 bytes, the name, its type and its class.
		const digit, end, typeA = 14, 12 + len("\x02m1\x04test\x00") + 4, 1
		for message := make([]byte, 512); ; {
			_, from, err := server.ReadFrom(message)
			if err != nil {
				return
			}
			answer := slices.Concat(message[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, message[12:end])
			if message[end-3] == typeA {
				answer[7] = 1
				answer = slices.Concat(answer, []byte{0xc0, 12, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4}, net.ParseIP(n.address(int(message[digit]-'0'))).To4())
			}
			_, _ = server.WriteTo(answer, from)
		}
	})
	return file
}
