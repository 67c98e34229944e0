package wire

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"sync"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
)

// streamSlot holds the stream to one node. Transport.mu guards it.
type streamSlot struct {
	// stream is the last one that was opened, or nil.
	stream *stream
	// opening is the latest attempt to open a stream while that is under way, and otherwise nil.
	opening *opening
	// httpUntil is set when streams do not work, and cleared when one has worked.
	httpUntil time.Time
}

// An opening is one attempt to open a stream. It lasts as long as a Line waits for it. For other requests it lasts
// until it is overdue, whether they still wait or not.
type opening struct {
	slot   *streamSlot
	began  time.Time
	cancel context.CancelCauseFunc
	// connected is closed when the node has accepted a connection, and done when the attempt has ended.
	connected, done chan struct{}

	// Transport.mu guards these.
	lines                  int
	isRequested, isOverdue bool
	// stream and err are set before done is closed.
	stream *stream
	err    error
}

// endIfUnwanted needs Transport.mu.
func (o *opening) endIfUnwanted() {
	switch {
	case o.lines > 0:
	case !o.isRequested:
		o.cancel(nil)
		o.leaveSlot()
	case o.isOverdue:
		o.cancel(errNoStream)
	}
}

func (o *opening) leaveSlot() {
	if o.slot.opening == o {
		o.slot.opening = nil
	}
}

// slot returns the slot of the node, without a stream that has another token. The caller must hold t.mu.
func (t *Transport) slot(node, token string) *streamSlot {
	slot := t.streams[node]
	if slot == nil {
		slot = &streamSlot{}
		t.streams[node] = slot
	}
	if slot.stream != nil && slot.stream.token != token {
		slot.stream = nil // its waiting requests move to the next stream with their next poll
	}
	return slot
}

// stream returns the open stream to the node. It returns nil if requests must go by HTTP:
// because streams are turned off or do not work, or because opening one takes longer than streamPatience.
func (t *Transport) stream(ctx context.Context, node string) *stream {
	if t.config.PlainHTTP {
		return nil
	}
	token := t.recentToken()
	t.mu.Lock()
	slot := t.slot(node, token)
	if s := slot.usable(); s != nil || time.Now().Before(slot.httpUntil) || t.ctx.Err() != nil {
		t.mu.Unlock()
		return s
	}
	if slot.opening == nil {
		t.beginOpening(node, slot)
	}
	o := slot.opening
	o.isRequested = true
	t.mu.Unlock()

	select {
	case <-o.done:
	case <-time.After(streamPatience - time.Since(o.began)):
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return slot.usable()
}

// usable returns the stream if it is open and has always answered in time. If a stream
// answers pings but delivers too late, the slot turns to HTTP. The caller must hold Transport.mu.
func (slot *streamSlot) usable() *stream {
	s := slot.stream
	switch {
	case s == nil:
		return nil
	case s.late.Load():
		slot.stream = nil // it ends by itself when its requests are answered
		slot.httpUntil = time.Now().Add(streamRetryInterval)
		return nil
	case s.ctx.Err() != nil:
		return nil
	}
	return s
}

// beginOpening sets slot.opening to a new attempt. The caller must hold t.mu, and t must not be closed.
func (t *Transport) beginOpening(node string, slot *streamSlot) {
	if slot.stream != nil && errors.Is(context.Cause(slot.stream.ctx), errSilent) {
		t.closeIdleConnections() // they may be silent, too
		slot.stream = nil
	}
	ctx, cancel := context.WithCancelCause(t.ctx)
	o := &opening{
		slot: slot, began: time.Now(), cancel: cancel, connected: make(chan struct{}), done: make(chan struct{}),
	}
	slot.opening = o
	t.background.Go(func() {
		defer cancel(nil)
		s, err := t.openStream(ctx, node, o)
		t.mu.Lock()
		defer t.mu.Unlock()
		if s != nil {
			slot.stream, slot.httpUntil, t.hasStreamed = s, time.Time{}, true
		} else if errors.Is(err, errNoStream) {
			slot.httpUntil = time.Now().Add(streamRetryInterval)
		}
		o.leaveSlot()
		o.stream, o.err = s, err
		close(o.done)
	})
}

// limit makes o overdue after d, unless the timer is stopped.
func (t *Transport) limit(o *opening, d time.Duration) *time.Timer {
	return time.AfterFunc(d, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		o.isOverdue = true
		o.endIfUnwanted()
	})
}

// errNoStream says that the node, or a proxy before it, answers but does not support
// streams.
var errNoStream = errors.New("the node does not accept streams")

// refusesStreams reports whether the response to a failed handshake, which may be nil, is a reason to
// use HTTP for a while. A node that starts or stops will take streams as soon as it serves again.
func refusesStreams(response *http.Response) bool {
	if response == nil {
		return false
	}
	fromNode := response.Header.Get(api.HeaderNode) != ""
	return !fromNode || response.StatusCode != http.StatusServiceUnavailable
}

// openStream opens a stream and tries it out: some proxies accept a WebSocket and deliver its
// messages late or never. If ctx ends first, the error is its cause.
func (t *Transport) openStream(ctx context.Context, node string, o *opening) (*stream, error) {
	defer t.limit(o, streamOpenTimeout).Stop()
	token, began := t.recentToken(), time.Now()
	options := &websocket.DialOptions{HTTPClient: t.httpClient(node, true), HTTPHeader: t.header(token)}
	var resets *resetter
	connected := sync.OnceFunc(func() { close(o.connected) })
	dialed := func() {
		if connected(); t.config.BeforeStream != nil {
			t.config.BeforeStream()
		}
	}
	traced := httptrace.WithClientTrace(withDialHooks(ctx, dialed), &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) {
			resets = newResetter(info.Conn)
			connected()
		},
	})
	conn, response, err := websocket.Dial(traced, httpURL(node)+"/v1/stream", options)
	switch {
	case err == nil:
	case refusesStreams(response):
		return nil, errNoStream
	default:
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	conn.SetReadLimit(maxResponseBytes)
	s := newStream(t.ctx, conn, readHeader(response.StatusCode, response.Header), t.config.OnLoss)
	s.token, s.resetter, s.opening = token, resets, o
	t.background.Go(func() {
		s.readLoop()
		if websocket.CloseStatus(context.Cause(s.ctx)) == websocket.StatusGoingAway && t.config.OnGoodbye != nil {
			t.config.OnGoodbye(node)
		}
	})
	t.background.Go(s.writeLoop)
	t.background.Go(s.heartbeatLoop)
	// Any answer will do. Nodes refuse this path on a stream at once.
	trial := t.limit(o, max(silenceTimeout, trialFactor*time.Since(began)))
	defer trial.Stop()
	if _, err := s.do(ctx, &Request{Method: http.MethodGet, Path: "/livez", Patient: true}); err != nil {
		s.fail(err)
		return nil, cmp.Or(context.Cause(ctx), errNoStream)
	}
	return s, nil
}
