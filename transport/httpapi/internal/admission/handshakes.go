package admission

import (
	"crypto/tls"
	"errors"
	"syscall"
	"time"
)

// awaitHandshake waits in the line of new connections. That is the node's delay, so it does not count against the time
// that the client has for its handshake or its first header.
func (c *clientConn) awaitHandshake() {
	began := c.all.now()
	c.all.handshakes.Wait(c.account)
	if deadline, waited := c.nearDeadline.Load(), c.all.now()-began; deadline != 0 {
		_ = c.Conn.SetDeadline(c.all.began.Add(time.Duration(deadline + waited))) // it fails only if c is closed
	}
}

var errClientHasLeft = errors.New("the client has closed the connection")

// SkipAbandoned is for tls.Config.GetConfigForClient. It ends a handshake before its expensive part if the client has
// closed the connection, usually because another node was faster.
func SkipAbandoned(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if c := clientConnOf(hello.Conn); c != nil && c.hasReachedEOF() {
		return nil, errClientHasLeft
	}
	return nil, nil
}

// hasReachedEOF neither waits nor takes any input.
func (c *clientConn) hasReachedEOF() bool {
	socket, ok := c.Conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	isEOF := false
	_ = raw.Control(func(fd uintptr) { // the handshake notices a closed connection, too
		n, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		isEOF = n == 0 && err == nil
	})
	return isEOF
}
