package real

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// A Partition cuts one node off from its peers, while clients still reach it. It needs Linux, but not root.
type Partition struct{ victim atomic.Pointer[Node] }

// NewPartition must precede the start of the nodes.
func (c *Cluster) NewPartition() *Partition {
	p := new(Partition)
	for _, n := range c.Nodes {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			c.tb.Fatal(err)
		}
		n.AddProxy(peerListener{listener, p, n})
	}
	return p
}

// Cut lasts until the test ends.
func (p *Partition) Cut(n *Node) { p.victim.Store(n) }

type peerListener struct {
	net.Listener
	partition *Partition
	node      *Node
}

func (l peerListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	victim := &l.partition.victim
	isVictims := sync.OnceValue(func() bool { return victim.Load() == l.node || HasDialled(victim.Load(), conn) })
	return &peerConn{conn, func() bool { return victim.Load() != nil && isVictims() }}, nil
}

// HasDialled reports whether the other end of conn is a socket of n.
func HasDialled(n *Node, conn net.Conn) bool {
	ends := fmt.Sprintf(":%04X 0100007F:%04X ",
		conn.RemoteAddr().(*net.TCPAddr).Port, conn.LocalAddr().(*net.TCPAddr).Port)
	var sockets []byte
	for i := 0; i < 5 && !strings.Contains(string(sockets), ends); i++ { // a busy machine's list can have gaps
		sockets, _ = os.ReadFile("/proc/net/tcp") // without it, the node stays ready and the test fails
	}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", n.PID()))
	for line := range strings.Lines(string(sockets)) {
		if strings.Contains(line, ends) {
			return slices.ContainsFunc(files, func(file string) bool {
				target, _ := os.Readlink(file) // it may be closed by now
				return target == "socket:["+strings.Fields(line)[9]+"]"
			})
		}
	}
	return false
}

// A peerConn discards both directions once it is cut.
type peerConn struct {
	net.Conn
	isCut func() bool
}

func (c *peerConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.isCut() {
			return n, err
		}
	}
}

func (c *peerConn) Write(b []byte) (int, error) {
	if c.isCut() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}
