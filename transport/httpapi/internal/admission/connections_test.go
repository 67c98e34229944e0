package admission

import (
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// readyConn always has input.
type readyConn struct{ net.Conn }

func (readyConn) Read(b []byte) (int, error) { return len(b), nil }

// A fleet connects at once, each client from its own address. The keepalive of a connected client arrives when the
// first handshakes have begun. With one processor, the order does not depend on the speed of the machine.
func TestAKeepaliveOvertakesTheHandshakesOfAFleet(t *testing.T) {
	const fleet, early = 200, 10
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	all := newConnections(2*fleet, 1<<20, func(string) {})
	connect := func(i int) *clientConn {
		return &clientConn{Conn: readyConn{}, all: all, account: net.IPv4(10, 0, 0, byte(i)).String()}
	}
	read := func(c *clientConn) {
		if _, err := c.Read(make([]byte, 1)); err != nil {
			t.Error(err)
		}
	}
	holder := connect(fleet)
	read(holder)

	var handshakes atomic.Int32
	var clients sync.WaitGroup
	for i := range fleet {
		newcomer := connect(i)
		clients.Go(func() {
			read(newcomer)
			if handshakes.Add(1) != early {
				return
			}
			read(holder)
			if ahead := handshakes.Load() - early; ahead > fleet/4 {
				t.Errorf("the keepalive waited for %d of %d handshakes", ahead, fleet)
			}
		})
	}
	clients.Wait()
}
