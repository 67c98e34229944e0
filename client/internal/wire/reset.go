package wire

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
)

// After an orderly close, the kernel keeps sending what the node has not acknowledged, even if the process has
// exited. A command that was given up during an outage could then arrive after the caller's next one. This file
// prevents that for requests with NoLateCopy.

// tcpConn is the part of a *net.TCPConn that a reset needs.
type tcpConn interface {
	SetLinger(seconds int) error
	Close() error
}

// A resetter makes the close of a connection a reset while the connection has unanswered commands. It sets
// SO_LINGER in advance, because net/http, the WebSocket and the exit of the process all close without notice.
type resetter struct {
	conn tcpConn

	mu         sync.Mutex
	unanswered int
}

// newResetter returns nil if there is no TCP connection below conn. A Unix socket needs no reset: it has
// delivered the data when a write returns.
func newResetter(conn net.Conn) *resetter {
	for {
		switch c := conn.(type) {
		case tcpConn:
			return &resetter{conn: c}
		case interface{ NetConn() net.Conn }: // TLS, to the node or to a proxy
			conn = c.NetConn()
		default:
			return nil
		}
	}
}

// begin must be called before a command is written.
func (r *resetter) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unanswered++
	if r.unanswered == 1 {
		_ = r.conn.SetLinger(0) // it fails only on a closed connection
	}
}

// finish records that a command is no longer on its way to the node.
func (r *resetter) finish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unanswered--
	if r.unanswered == 0 {
		_ = r.conn.SetLinger(-1) // it fails only on a closed connection
	}
}

// resetUntilResponse returns the context for an HTTP request with NoLateCopy. net/http closes the connection of a
// request that is given up, and reuses a connection only after the first byte of the response.
func resetUntilResponse(ctx context.Context) context.Context {
	var current atomic.Pointer[resetter]
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) {
			r := newResetter(info.Conn)
			if r != nil {
				r.begin()
			}
			current.Store(r)
		},
		GotFirstResponseByte: func() {
			if r := current.Swap(nil); r != nil {
				r.finish()
			}
		},
	})
}

// doOrReset is s.do for a request with NoLateCopy.
func (t *Transport) doOrReset(ctx context.Context, s *stream, r *Request) (*Response, error) {
	s.resetter.begin()
	response, err := s.do(ctx, r)
	failure, _ := errors.AsType[*SendError](err)
	switch {
	case err == nil || failure.NotSent || failure.Queued:
		s.resetter.finish()
	case s.ctx.Err() != nil:
		_ = s.resetter.conn.Close() // the stream closes it, too, but perhaps after the caller's next command
	default:
		t.settleInBackground(s)
	}
	return response, err
}

// settleInBackground settles an abandoned command without delaying its caller: see awaitSettled.
func (t *Transport) settleInBackground(s *stream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return // Close resets the stream
	}
	settled := make(chan struct{})
	t.unsettled[settled] = struct{}{}
	t.background.Go(func() {
		s.settle()
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.unsettled, settled)
		close(settled)
	})
}

// settle returns when an abandoned command has reached the node, or never will. An immediate reset would fail the
// other requests of a healthy stream. So settle sends a probe, which the node reads after the command. The
// heartbeat closes a silent stream before the probe times out.
func (s *stream) settle() {
	timeout := probeTimeout
	if s.isCongested() {
		timeout = CommandTimeout
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	if _, err := s.route.probe(ctx); err == nil {
		s.resetter.finish()
		return
	}
	s.cancel(errSilent) // otherwise the error of the closed connection would be the cause
	_ = s.resetter.conn.Close()
	s.fail(errSilent)
}

// awaitSettled waits until the commands that were abandoned so far are settled. The next command may take another
// connection, and must not overtake them.
func (t *Transport) awaitSettled(ctx context.Context) error {
	var unsettled []chan struct{}
	t.mu.Lock()
	if len(t.unsettled) > 0 { // the iterator allocates
		unsettled = slices.Collect(maps.Keys(t.unsettled))
	}
	t.mu.Unlock()
	for _, settled := range unsettled {
		select {
		case <-settled:
		case <-ctx.Done():
			return &SendError{Err: ctxError(ctx), NotSent: true}
		}
	}
	return nil
}
