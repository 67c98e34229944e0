package real

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A Proxy forwards TCP connections to one address, and injects faults into them. It keeps the order
// of the bytes and does not read them. Its methods are safe for concurrent use.
//
// Without a fault, it closes a connection when the other side closes, or cannot be reached.
type Proxy struct {
	listener net.Listener
	target   string
	// delay and jitter apply to every chunk, in both directions.
	delay, jitter atomic.Int64
	// handshake is added for each new connection.
	handshake                   atomic.Int64
	stalled, dropping, refusing atomic.Bool
	// open contains both ends of every connection, as keys of the type *net.TCPConn.
	open sync.Map
	// passed counts the connections for NewConnections.
	passed atomic.Int64
	// carried counts the bytes for Bytes.
	carried atomic.Int64

	ctx  context.Context
	stop context.CancelFunc
	all  sync.WaitGroup
}

// AddProxy lets the other nodes reach n through a proxy, which serves listener until the test ends.
// No node of the cluster may have run yet.
func (n *Node) AddProxy(listener net.Listener) *Proxy {
	n.PeerListen, n.PeerAddr = n.PeerAddr, listener.Addr().String()
	return NewProxy(n.tb, listener, n.PeerListen)
}

// StartProxy is NewProxy on a free port of 127.0.0.1.
func StartProxy(tb testing.TB, target string) *Proxy {
	tb.Helper()
	var config net.ListenConfig
	config.SetMultipathTCP(false) // LosePackets needs a plain TCP socket
	listener, err := config.Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	return NewProxy(tb, listener, target)
}

// NewProxy forwards the connections of listener to the address target, until the test ends.
func NewProxy(tb testing.TB, listener net.Listener, target string) *Proxy {
	p := &Proxy{listener: listener, target: target}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.all.Go(p.accept)
	tb.Cleanup(p.Close)
	return p
}

// Addr returns the host and port on which the proxy listens.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// NewConnections returns how many connections have got through to the target since the last call.
func (p *Proxy) NewConnections() int { return int(p.passed.Swap(0)) }

// Bytes returns how much the proxy has received, in both directions.
func (p *Proxy) Bytes() int64 { return p.carried.Load() }

// Close stops the proxy before the test ends, and closes its connections.
func (p *Proxy) Close() {
	p.stop()
	_ = p.listener.Close() // it may be closed already
	p.all.Wait()
}

// Delay holds back all bytes for delay, plus or minus jitter, in each direction. A new connection
// waits one more round trip, as for the handshake of TCP.
func (p *Proxy) Delay(delay, jitter time.Duration) {
	p.delay.Store(int64(delay))
	p.jitter.Store(int64(jitter))
}

// DelayHandshakes holds back each new connection for d, as a node does that is busy with those of a fleet.
func (p *Proxy) DelayHandshakes(d time.Duration) { p.handshake.Store(int64(d)) }

// Stall holds back everything after the next byte of each connection, until Stall(false).
func (p *Proxy) Stall(stalled bool) { p.stalled.Store(stalled) }

// Drop discards all bytes from now on, as a cut cable or a firewall does. Connections stay open,
// even if the other side closes. The proxy still accepts new ones, and they are silent, too.
func (p *Proxy) Drop() { p.dropping.Store(true) }

// Mend ends Drop. A connection that has lost bytes stays silent, as behind a firewall that has forgotten it.
func (p *Proxy) Mend() { p.dropping.Store(false) }

// Refuse closes each new connection as soon as it is accepted, until Refuse(false).
func (p *Proxy) Refuse(refusing bool) { p.refusing.Store(refusing) }

// Disconnect closes all connections in the ordinary way. The proxy still accepts new ones.
func (p *Proxy) Disconnect() {
	for end := range p.open.Range {
		_ = end.(*net.TCPConn).Close() // it may be closed already
	}
}

// Reset resets all connections and returns their number. The proxy still accepts new ones.
func (p *Proxy) Reset() int {
	ends := 0
	for end := range p.open.Range {
		_ = end.(*net.TCPConn).SetLinger(0) // it may be closed already
		ends++
	}
	// Closing one end makes the proxy close the other, so both must be set to reset by now.
	p.Disconnect()
	return (ends + 1) / 2
}

func (p *Proxy) accept() {
	for {
		near, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.all.Go(func() { p.serve(near) })
	}
}

func (p *Proxy) serve(near net.Conn) {
	defer near.Close()
	if p.refusing.Load() {
		return
	}
	Pause(p.ctx, time.Duration(2*p.delay.Load()+p.handshake.Load()))
	far, err := new(net.Dialer).DialContext(p.ctx, "tcp", p.target)
	if err != nil {
		return
	}
	defer far.Close()
	if !p.dropping.Load() {
		p.passed.Add(1)
	}
	stop := context.AfterFunc(p.ctx, func() {
		_ = near.Close()
		_ = far.Close()
	})
	defer stop()
	var both sync.WaitGroup
	for _, way := range [][2]net.Conn{{near, far}, {far, near}} {
		both.Go(func() {
			p.open.Store(way[0], nil)
			defer p.open.Delete(way[0])
			p.carry(way[0], way[1])
			if p.dropping.Load() {
				<-p.ctx.Done()
			}
			_ = way[0].Close()
			_ = way[1].Close()
		})
	}
	both.Wait()
}

// A piece has the bytes of one read, and the time at which they may arrive.
type piece struct {
	bytes []byte
	due   time.Time
}

// carry forwards bytes in one direction.
func (p *Proxy) carry(from, to net.Conn) {
	pieces := make(chan piece, 1024)
	var reader sync.WaitGroup
	reader.Go(func() {
		defer close(pieces)
		for {
			buffer := make([]byte, 16<<10)
			n, err := from.Read(buffer)
			if n > 0 {
				p.carried.Add(int64(n))
				late := time.Duration(p.delay.Load())
				if jitter := p.jitter.Load(); jitter > 0 {
					late += time.Duration(rand.Int64N(2*jitter) - jitter)
				}
				select {
				case pieces <- piece{buffer[:n], time.Now().Add(late)}:
				case <-p.ctx.Done():
					return
				}
			}
			if err != nil {
				return
			}
		}
	})
	failed, hasGap := false, false
	for x := range pieces {
		if failed || hasGap {
			continue
		}
		Pause(p.ctx, time.Until(x.due))
		if hasGap = p.dropping.Load(); !hasGap && p.deliver(x, to) != nil {
			failed = true
			_ = from.Close() // ends the reader
		}
	}
	reader.Wait()
}

// deliver writes a piece. A stall lets one byte through, so that the receiver
// waits in the middle of a frame.
func (p *Proxy) deliver(x piece, to io.Writer) error {
	if p.stalled.Load() {
		if _, err := to.Write(x.bytes[:1]); err != nil {
			return err
		}
		x.bytes = x.bytes[1:]
		for p.stalled.Load() && p.ctx.Err() == nil {
			Pause(p.ctx, 5*time.Millisecond)
		}
	}
	_, err := to.Write(x.bytes)
	return err
}

// Pause returns after d, or when ctx is done.
func Pause(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
