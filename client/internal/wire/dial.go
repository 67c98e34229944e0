package wire

import (
	"context"
	"net"
	"net/http/httptrace"
	"time"
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialHooks let a request follow the making of its connection.
type dialHooks struct {
	connected func()
	// abandoned is done if the request has ended before it had a connection.
	abandoned context.Context
}

type dialHooksKey struct{}

// withDialHooks returns a context whose HTTP request calls connected when it has made a new connection, before the
// handshake. If the request is given up, it takes its dial or handshake with it. Otherwise net/http would continue
// them for a later request.
func withDialHooks(ctx context.Context, connected func()) context.Context {
	abandoned, abandon := context.WithCancel(context.Background())
	stop := context.AfterFunc(ctx, abandon)
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { stop() }})
	return context.WithValue(ctx, dialHooksKey{}, dialHooks{connected, abandoned})
}

// withHooks makes dial obey withDialHooks.
func withHooks(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		hooks, ok := ctx.Value(dialHooksKey{}).(dialHooks)
		if !ok {
			return dial(ctx, network, address)
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(hooks.abandoned, cancel)()
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(hooks.abandoned, func() { _ = conn.Close() }) // net/http may close it, too
		hooks.connected()
		if err := hooks.abandoned.Err(); err != nil {
			return nil, err
		}
		return conn, nil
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
