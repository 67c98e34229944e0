package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"lockd/internal/limiter"

	"github.com/hashicorp/raft"
)

// A raftTransport is raft's own network transport, except that a vote or AppendEntries does not
// fail because of an old connection. The transport keeps idle connections without watching them.
// When another node has restarted, each of them would cost a vote and delay the election, or
// double the pause that raft makes before it replicates again.
type raftTransport struct{ *raft.NetworkTransport }

// startRaft makes the port's transport, and the stream layer below it.
func (p *Peer) startRaft() {
	p.raft = &raftStream{peer: p, accepted: make(chan net.Conn), large: limiter.New(maxLargeRPCs, maxLargeRPCs)}
	p.raft.ctx, p.raft.end = context.WithCancel(p.ctx)
	p.transport = &raftTransport{raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:          p.raft,
		MaxPool:         maxRaftPool,
		MaxRPCsInFlight: 1,
		Timeout:         p.config.RPCTimeout,
		Logger:          p.config.Logger.Named("raft-net"),
	})}
}

// AppendEntries implements raft.Transport.
func (t *raftTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	return retryClosed(func() error { return t.NetworkTransport.AppendEntries(id, target, args, resp) })
}

// RequestVote implements raft.Transport.
func (t *raftTransport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return retryClosed(func() error { return t.NetworkTransport.RequestVote(id, target, args, resp) })
}

// RequestPreVote implements raft.WithPreVote.
func (t *raftTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return retryClosed(func() error { return t.NetworkTransport.RequestPreVote(id, target, args, resp) })
}

// retryClosed repeats an RPC while it fails on a connection that either node has
// closed. The transport drops such a connection, and dials when it has no other.
func retryClosed(call func() error) error {
	err := call()
	for range maxRaftPool {
		if !isClosed(err) {
			break
		}
		err = call()
	}
	return err
}

// isClosed reports whether an RPC has failed because its connection was closed.
func isClosed(err error) bool {
	// The errors of raft's codec have no Unwrap method.
	var coded interface{ Cause() error }
	for errors.As(err, &coded) {
		err = coded.Cause()
	}
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// Close implements raft.WithClose. It closes the idle connections too.
func (t *raftTransport) Close() error {
	err := t.NetworkTransport.Close()
	t.CloseStreams()
	return err
}

// A raftStream is the raft.StreamLayer of the peer port.
type raftStream struct {
	peer     *Peer
	accepted chan net.Conn
	large    *limiter.Limiter // see raftConn
	ctx      context.Context  // ends when raft's transport is closed
	end      context.CancelFunc
}

// serve passes an accepted connection to raft's transport and waits until the
// transport has closed it.
func (s *raftStream) serve(conn net.Conn) {
	defer context.AfterFunc(s.ctx, func() { _ = conn.Close() })()
	closed := make(chan struct{})
	c := &raftConn{Conn: conn, timeout: s.peer.config.RPCTimeout, large: s.large, closed: sync.OnceFunc(func() { close(closed) })}
	select {
	case s.accepted <- c:
		<-closed
	case <-s.ctx.Done():
	}
}

// Accept implements net.Listener.
func (s *raftStream) Accept() (net.Conn, error) {
	select {
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	case c := <-s.accepted:
		return c, nil
	}
}

// Close implements net.Listener. It also closes the accepted and the dialled connections.
func (s *raftStream) Close() error {
	s.end()
	return nil
}

// memberAddr is a member's id. Raft knows no other addresses.
type memberAddr string

func (memberAddr) Network() string  { return "lockd" }
func (a memberAddr) String() string { return string(a) }

// Addr implements net.Listener. Raft tells this address to the other nodes.
func (s *raftStream) Addr() net.Addr { return memberAddr(s.peer.config.ID) }

// Dial implements raft.StreamLayer.
func (s *raftStream) Dial(to raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	conn, err := s.peer.dial(s.ctx, string(to), purposeRaft)
	if err != nil {
		return nil, err // not a nil *memberConn
	}
	stop := context.AfterFunc(s.ctx, func() { _ = conn.Close() })
	return &dialledConn{Conn: conn, timeout: s.peer.config.RPCTimeout, closed: stop}, nil
}

// A dialledConn is a raft connection on which this node sends RPCs. It replaces the transport's
// deadline, which depends neither on the size of a message nor on the receiver's disk.
//
// The long deadlines do not hide a silent member, because the end of the meeting closes the
// connection.
type dialledConn struct {
	net.Conn
	timeout time.Duration
	closed  func() bool

	// Of the present RPC:
	began      time.Time
	sent       int // bytes
	isSnapshot bool
}

// SetDeadline implements net.Conn. The transport calls it at the start of each RPC.
func (c *dialledConn) SetDeadline(time.Time) error {
	c.began, c.sent = time.Now(), 0
	return nil
}

// Write implements net.Conn. It sets the deadline for the write and for the response.
func (c *dialledConn) Write(b []byte) (int, error) {
	if c.sent == 0 && len(b) > 0 {
		c.isSnapshot = b[0] == rpcInstallSnapshot
	}
	c.sent += len(b)
	deadline := time.Now().Add(snapshotPatience)
	if !c.isSnapshot {
		deadline = c.began.Add(c.timeout + c.timeout/sentBytesPerTimeout*time.Duration(c.sent))
	}
	if err := c.Conn.SetDeadline(deadline); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// Close implements net.Conn.
func (c *dialledConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

// A raftConn is an accepted raft connection. The transport reads it without
// deadlines, and raft reads a snapshot on the goroutine that does everything else.
// A sender that stalls or sends a byte now and then must not block it, so a message has a
// RPCTimeout more for each snapshotBytesPerTimeout that have arrived. A connection may be
// idle between two messages.
//
// The transport reads every message into memory, except for a snapshot behind its
// description. So raftConn limits what a message has, and the number of large ones.
type raftConn struct {
	net.Conn
	timeout time.Duration
	large   *limiter.Limiter // counts the large messages; all connections share it
	closed  func()

	// Of the message that is being read, used by the transport's goroutine only:
	arrived    int           // bytes; zero between two messages
	waited     time.Duration // for them; the time in which this node was busy does not count
	scanner    messageScanner
	isLarge    bool
	isSnapshot bool
}

// rpcInstallSnapshot is the first byte of a message with a snapshot, as in raft's transport.
const rpcInstallSnapshot = 2

// Read implements net.Conn. It returns io.EOF if the connection ends between two
// messages, because the transport logs any other error.
func (c *raftConn) Read(b []byte) (int, error) {
	idle, began := c.arrived == 0, time.Now()
	var deadline time.Time
	if !idle {
		allowed := c.timeout * time.Duration(2+c.arrived/snapshotBytesPerTimeout)
		deadline = began.Add(min(c.timeout, allowed-c.waited))
	}
	if err := c.SetReadDeadline(deadline); err != nil {
		return 0, io.EOF
	}
	n, err := c.Conn.Read(b)
	switch {
	case n == 0 && err != nil && (idle || errors.Is(err, net.ErrClosed)):
		return 0, io.EOF
	case n > 0 && idle:
		c.scanner, c.isSnapshot = newMessageScanner(), b[0] == rpcInstallSnapshot
	case !idle:
		c.waited += time.Since(began)
	}
	c.arrived += n
	if refused := c.check(b[:n]); refused != nil {
		return 0, refused
	}
	return n, err
}

// check returns an error if a message is not worth the memory that it would take.
func (c *raftConn) check(arrived []byte) error {
	if c.isSnapshot && c.scanner.isComplete() {
		return nil
	}
	rest, err := c.scanner.scan(arrived)
	most := maxRPCBytes
	if c.isSnapshot {
		most = maxDescriptionBytes
	}
	switch size := c.arrived - len(rest); {
	case err != nil:
		return err
	case size > most:
		return fmt.Errorf("%w: a Raft message has more than %d bytes", ErrTooLarge, most)
	case len(rest) > 0 && !c.isSnapshot:
		return fmt.Errorf("%w: a Raft message came before the last one was answered", ErrProtocol)
	case size <= largeRPCBytes && c.scanner.values() <= largeRPCValues || c.isLarge:
		return nil
	}
	if c.isLarge = c.large.TryAcquire("", 1); !c.isLarge {
		return fmt.Errorf("%w: %d large Raft messages are arriving at the same time", ErrQueueFull, maxLargeRPCs)
	}
	return nil
}

// release ends the claim to be one of the large messages. Raft may still read a snapshot,
// which is none of them, when the connection is closed.
func (c *raftConn) release() {
	if c.isLarge {
		c.isLarge = false
		c.large.Release("", 1)
	}
}

// Write implements net.Conn. A response ends a message.
func (c *raftConn) Write(b []byte) (int, error) {
	c.release()
	c.arrived, c.waited = 0, 0
	if err := c.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// Close implements net.Conn.
func (c *raftConn) Close() error {
	_ = c.Conn.Close()
	c.release()
	c.closed()
	return nil
}
