package wire

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"time"
)

// A Line is one connection to a node, for a request that waits as long as its context lasts, however slow the
// handshake and the node are. It shares the node's stream with all other requests. One goroutine uses it at a time.
type Line struct {
	t    *Transport
	node string
	// began is when the line was made, and sent when its latest request left.
	began, sent time.Time
	// opening has made or is making the stream. It is nil if the line uses HTTP, or isBrief is set.
	opening *opening
	// isBrief says that streams may not work at all, so that the line waits for one no longer than any request does.
	isBrief bool
	// bypasses says that the line uses HTTP because the handshake of a stream is late.
	bypasses  bool
	connected func(isNew bool)
}

// NewLine returns a line to the node that has another connection than the lines in beside. It calls connected once,
// from any goroutine, when it has found or made that connection. The caller must call Close.
func (t *Transport) NewLine(node string, beside []*Line, connected func(isNew bool)) *Line {
	var once sync.Once
	l := &Line{t: t, node: node, began: time.Now()}
	l.connected = func(isNew bool) { once.Do(func() { connected(isNew) }) }
	hasSibling := slices.ContainsFunc(beside, func(other *Line) bool { return other.node == node })
	isFree := func(o *opening) bool {
		return o != nil && !slices.ContainsFunc(beside, func(other *Line) bool { return other.opening == o })
	}
	token := t.recentToken()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch slot := t.slot(node, token); {
	case t.config.PlainHTTP || t.ctx.Err() != nil:
	case slot.usable() != nil && isFree(slot.stream.opening):
		l.opening = slot.stream.opening
	case !t.hasStreamed || !slot.httpUntil.IsZero():
		l.isBrief = !hasSibling
	case isFree(slot.opening):
		l.opening = slot.opening
	case slot.opening != nil && isClosed(slot.opening.connected): // a proxy may swallow every WebSocket
		l.bypasses = true
	default:
		t.beginOpening(node, slot)
		l.opening = slot.opening
	}
	if l.opening != nil {
		l.opening.lines++
	} else if hasSibling {
		t.closeIdleConnections() // they may be silent, too
	}
	return l
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Do is Transport.Do for a request that fits a stream. It calls sending just before the request leaves.
func (l *Line) Do(ctx context.Context, r Request, sending func()) (*Response, error) {
	r.Patient = true
	return l.use(ctx, sending, func(ctx context.Context, s *stream) (*Response, error) {
		return l.t.send(ctx, l.node, s, &r)
	})
}

// Probe is Transport.Probe.
func (l *Line) Probe(ctx context.Context) (*Response, error) {
	return l.use(ctx, func() {}, func(ctx context.Context, s *stream) (*Response, error) {
		return l.t.probe(ctx, l.node, s, false, l.began)
	})
}

type sendFunc = func(context.Context, *stream) (*Response, error)

// use calls send with the line's stream, or with nil for HTTP.
func (l *Line) use(ctx context.Context, sending func(), send sendFunc) (*Response, error) {
	s, err := l.awaitStream(ctx)
	if err != nil {
		return nil, &SendError{Err: err, NotSent: true}
	}
	l.sent = time.Now()
	sending()
	if s != nil {
		l.connected(false)
		return send(ctx, s)
	}
	ctx = httptrace.WithClientTrace(withDialHooks(ctx, func() { l.connected(true) }), &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) {
			l.connected(false)
			sending()
		},
	})
	response, err := send(ctx, nil)
	if err == nil && l.bypasses {
		l.t.turnToHTTP(l.node)
	}
	return response, err
}

// awaitStream returns nil if the line must use HTTP. That includes a handshake that has failed, because an HTTP request
// finds out better what is wrong.
func (l *Line) awaitStream(ctx context.Context) (*stream, error) {
	o := l.opening
	if l.isBrief {
		return l.t.stream(ctx, l.node), nil
	}
	if o == nil {
		return nil, nil
	}
	for connected := o.connected; !isClosed(o.done); {
		select {
		case <-connected:
			l.connected(true)
			connected = nil
		case <-o.done:
		case <-ctx.Done():
			return nil, ctxError(ctx)
		}
	}
	if o.err == nil || isClosed(o.connected) || errors.Is(o.err, errNoStream) {
		return o.stream, nil
	}
	request, err := http.NewRequest(http.MethodGet, httpURL(l.node), nil)
	if err != nil {
		return nil, err
	}
	return nil, explain(o.err, request)
}

// turnToHTTP makes requests go by HTTP for a while, unless the node has a stream.
func (t *Transport) turnToHTTP(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.streams[node].httpUntil = time.Now().Add(streamRetryInterval)
}

// Close ends the handshake of the line, unless another request wants it. If a younger line has overtaken this one, and
// its stream has been silent since the request, Close closes that stream. The line must not be in use.
func (l *Line) Close(isOvertaken bool) {
	if l.opening == nil {
		return
	}
	l.t.mu.Lock()
	s := l.opening.stream
	l.opening.lines--
	l.opening.endIfUnwanted()
	l.t.mu.Unlock()
	if isOvertaken && s != nil && s.isSilentSince(l.sent) {
		s.fail(errSilent)
	}
}
