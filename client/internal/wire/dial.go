package wire

import (
	"context"
	"net"
	"time"
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

type (
	onConnectKey  struct{}
	dialWithinKey struct{}
)

// OnConnect returns a context whose HTTP requests call connected when they have made a new connection, before its
// handshake. connected must not block.
func OnConnect(ctx context.Context, connected func()) context.Context {
	return context.WithValue(ctx, onConnectKey{}, connected)
}

// DialWithin returns a context whose HTTP requests stop dialing when dialing is done. Otherwise net/http continues
// the dial of a cancelled request, for a later one.
func DialWithin(ctx, dialing context.Context) context.Context {
	return context.WithValue(ctx, dialWithinKey{}, dialing)
}

// withHooks makes dial obey OnConnect and DialWithin.
func withHooks(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		connected, hasHook := ctx.Value(onConnectKey{}).(func())
		if dialing, ok := ctx.Value(dialWithinKey{}).(context.Context); ok {
			ctx = dialing
		}
		conn, err := dial(ctx, network, address)
		if err == nil && hasHook {
			connected()
		}
		return conn, err
	}
}

// newDialer returns a dialer that soon asks the next name server when one does not answer.
func newDialer() *net.Dialer {
	return &net.Dialer{
		Timeout: connectTimeout, KeepAlive: 15 * time.Second,
		Resolver: newNetResolver(nameServerTimeout),
	}
}

// newNetResolver returns a resolver that waits at most timeout for each name server. Go's default is 5 s, which
// is as long as users wait for a whole command.
func newNetResolver(timeout time.Duration) *net.Resolver {
	return &net.Resolver{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		udp, ok := conn.(*net.UDPConn)
		if !ok {
			return conn, err
		}
		// A cancelled lookup would otherwise leave its goroutines behind until the timeout.
		context.AfterFunc(ctx, func() { _ = udp.SetDeadline(time.Now()) }) // it is usually closed
		return &nameServerConn{udp, timeout}, nil
	}}
}

// nameServerConn is a connection on which no exchange takes longer than timeout.
type nameServerConn struct {
	*net.UDPConn
	timeout time.Duration
}

func (c *nameServerConn) SetDeadline(t time.Time) error {
	if latest := time.Now().Add(c.timeout); t.After(latest) {
		t = latest
	}
	return c.UDPConn.SetDeadline(t)
}
