package fault

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"lockd/test/real"
)

const (
	clientPort = 7410
	peerPort   = 7411
	proxyPort  = 7412
)

// A network has a network namespace for each node. A bridge connects them with each other
// and with the clients.
type network struct {
	tb     testing.TB
	nodes  int
	prefix string
	subnet string
}

// networks counts those of this process. Eight in a row can exist at the same time.
var networks atomic.Int32

// newNetwork creates the namespaces and removes them when the test ends. It also removes
// those of killed test processes, whose pids are in the names.
func newNetwork(tb testing.TB, nodes int) *network {
	tb.Helper()
	removeOrphans(tb)
	pid, number := os.Getpid(), int(networks.Add(1)%8)
	n := &network{
		tb: tb, nodes: nodes, prefix: fmt.Sprintf("lk%dx%d", pid, number),
		subnet: fmt.Sprintf("10.%d.%d", 64+pid%128, pid/128%32*8+number),
	}
	tb.Cleanup(n.remove)
	n.ip("link", "add", n.prefix, "type", "bridge")
	n.ip("addr", "add", n.address(254)+"/24", "dev", n.prefix)
	n.ip("link", "set", n.prefix, "up")
	for i := range nodes {
		space, outer := n.space(i), n.outer(i)
		n.ip("netns", "add", space)
		n.ip("link", "add", outer, "type", "veth", "peer", "name", "eth0", "netns", space)
		n.ip("link", "set", outer, "master", n.prefix, "up")
		n.ip("-n", space, "addr", "add", n.address(i+1)+"/24", "dev", "eth0")
		n.ip("-n", space, "link", "set", "eth0", "up")
		n.ip("-n", space, "link", "set", "lo", "up")
	}
	return n
}

func (n *network) space(node int) string    { return fmt.Sprintf("%sn%d", n.prefix, node+1) }
func (n *network) outer(node int) string    { return fmt.Sprintf("%sv%d", n.prefix, node+1) }
func (n *network) address(host int) string  { return fmt.Sprintf("%s.%d", n.subnet, host) }
func (n *network) hub(port int) string      { return fmt.Sprintf("%s:%d", n.address(254), port) }
func (n *network) peerAddr(node int) string { return fmt.Sprintf("%s:%d", n.address(node+1), peerPort) }

// cluster returns a cluster with its nodes in the namespaces. It does not start them.
func (n *network) cluster(args ...string) *real.Cluster {
	n.tb.Helper()
	c := real.NewClosed(n.tb, binaries, n.nodes, args...)
	for i, node := range c.Nodes {
		node.Prefix = []string{"ip", "netns", "exec", n.space(i)}
		node.URL = fmt.Sprintf("https://%s:%d", n.address(i+1), clientPort)
		node.PeerAddr = n.peerAddr(i)
	}
	return c
}

// listen opens a port in the namespace of a node, so that cuts apply to it as to the node's ports.
func (n *network) listen(node, port int) net.Listener {
	n.tb.Helper()
	runtime.LockOSThread() // the thread is discarded if the test fails in between
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		n.tb.Fatal(err)
	}
	defer home.Close()
	space, err := os.Open("/run/netns/" + n.space(node))
	if err != nil {
		n.tb.Fatal(err)
	}
	defer space.Close()
	if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
		n.tb.Fatal(err)
	}
	listener, err := net.Listen("tcp", fmt.Sprintf("%s:%d", n.address(node+1), port))
	if err := errors.Join(err, unix.Setns(int(home.Fd()), unix.CLONE_NEWNET)); err != nil {
		n.tb.Fatal(err)
	}
	runtime.UnlockOSThread()
	return listener
}

// cut drops all packets from one node to another.
func (n *network) cut(from, to int) {
	n.tb.Helper()
	n.firewall(to, "-A", "INPUT", "-s", n.address(from+1), "-j", "DROP")
}

// lose drops this share of the packets between nodes.
func (n *network) lose(part float64) {
	n.tb.Helper()
	for to := range n.nodes {
		for from := range n.nodes {
			if from != to {
				n.firewall(to, "-A", "INPUT", "-s", n.address(from+1), "-m", "statistic", "--mode", "random",
					"--probability", fmt.Sprint(part), "-j", "DROP")
			}
		}
	}
}

// isolate cuts a node off from all other nodes, but not from the clients.
func (n *network) isolate(node int) {
	n.tb.Helper()
	for other := range n.nodes {
		if other != node {
			n.cut(node, other)
			n.cut(other, node)
		}
	}
}

// heal removes all cuts and losses.
func (n *network) heal() {
	n.tb.Helper()
	for i := range n.nodes {
		n.firewall(i, "-F", "INPUT")
	}
}

func (n *network) firewall(node int, args ...string) {
	n.tb.Helper()
	n.ip(append([]string{"netns", "exec", n.space(node), "iptables", "-w"}, args...)...)
}

func (n *network) ip(args ...string) {
	n.tb.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		n.tb.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

func (n *network) remove() {
	for i := range n.nodes {
		// Some may not exist. Removing a namespace does not wait for its links.
		_ = exec.Command("ip", "link", "del", n.outer(i)).Run()
		_ = exec.Command("ip", "netns", "del", n.space(i)).Run()
	}
	_ = exec.Command("ip", "link", "del", n.prefix).Run()
}

// removeOrphans removes the networks of test processes that were killed.
func removeOrphans(tb testing.TB) {
	tb.Helper()
	spaces, err := os.ReadDir("/run/netns")
	if err != nil {
		return // there has never been a namespace
	}
	for _, entry := range spaces {
		var pid, number, node int
		if _, err := fmt.Sscanf(entry.Name(), "lk%dx%dn%d", &pid, &number, &node); err != nil {
			continue
		}
		if _, err := os.Stat(fmt.Sprintf("/proc/%d", pid)); err == nil {
			continue
		}
		(&network{nodes: 5, prefix: fmt.Sprintf("lk%dx%d", pid, number)}).remove()
	}
}
