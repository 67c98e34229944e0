package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"lockd/internal/chans"
	"lockd/internal/clusterkey"
	"lockd/internal/coalesce"
	"lockd/internal/patience"
)

// A memberConn is a connection to another node that has shown who it is.
type memberConn struct {
	*tls.Conn
	caller clusterkey.Peer
	// address is where the other node can be reached. Only the connections of meetings have it.
	address string
	peer    *Peer
	closed  chan struct{}
}

// track returns a connection after its TLS handshake. CheckKeys may end it.
func (p *Peer) track(conn *tls.Conn) (*memberConn, error) {
	caller, err := p.config.Keys().Identify(conn.ConnectionState().PeerCertificates, time.Now())
	c := &memberConn{Conn: conn, caller: caller, peer: p, closed: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns[c] = struct{}{}
	return c, err
}

// Close closes the TCP connection. Closing the TLS connection would first try to tell the
// other side, which may block.
func (c *memberConn) Close() error {
	c.peer.mu.Lock()
	if _, open := c.peer.conns[c]; open {
		delete(c.peer.conns, c)
		close(c.closed)
	}
	c.peer.mu.Unlock()
	return c.NetConn().Close()
}

// A linkConn is what both ends of a link have in common: a queue of encoded frames
// and the goroutine that writes it. That goroutine takes all frames in the queue and
// writes them at once, so that frames gather while the network is busy.
type linkConn struct {
	conn    net.Conn
	timeout time.Duration
	ctx     context.Context // ends with the connection
	end     context.CancelCauseFunc
	wake    chan struct{} // has a token if the queue is not empty

	mu    sync.Mutex // guards queue and the requests of the embedding type
	queue []byte
}

func (p *Peer) newLinkConn(conn *memberConn) *linkConn {
	c := &linkConn{conn: conn, timeout: p.config.PingTimeout, wake: make(chan struct{}, 1)}
	c.ctx, c.end = context.WithCancelCause(p.ctx)
	context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	return c
}

// cause says why the connection has ended.
func (c *linkConn) cause() error { return context.Cause(c.ctx) }

// enqueue adds a frame to the queue. It returns ErrQueueFull if the queue would
// become longer than limit bytes. The caller holds mu.
func (c *linkConn) enqueue(f frame, limit int) error {
	if len(c.queue)+frameHeaderBytes+len(f.payload) > limit {
		return fmt.Errorf("%w: %d bytes are waiting to be written", ErrQueueFull, len(c.queue))
	}
	c.queue = appendFrame(c.queue, f)
	chans.TrySend(c.wake, struct{}{})
	return nil
}

// write writes the queue until the connection ends. It sends pings unless pingEvery is 0.
func (c *linkConn) write(pingEvery time.Duration) {
	var ping <-chan time.Time
	if pingEvery > 0 {
		ping = coalesce.Next(pingEvery)
	}
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-c.wake:
		case <-ping:
			ping = coalesce.Next(pingEvery)
			c.mu.Lock()
			_ = c.enqueue(frame{typ: framePing}, maxAnswerQueueBytes) // a full queue needs no ping
			c.mu.Unlock()
			continue
		}
		c.mu.Lock()
		batch := c.queue
		c.queue = nil
		c.mu.Unlock()
		if err := c.flush(batch); err != nil {
			c.end(err)
			return
		}
	}
}

// flush writes batch in chunks, each with a deadline of its own.
func (c *linkConn) flush(batch []byte) error {
	timeout := writeTimeouts * c.timeout
	for chunk := range slices.Chunk(batch, writeChunkBytes) {
		if err := c.conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		if _, err := c.conn.Write(chunk); err != nil {
			return explainTimeout("took no bytes", timeout, err)
		}
	}
	return nil
}

// read passes each frame to handle until the connection ends or handle fails. A frame's
// payload has at most limit bytes.
func (c *linkConn) read(from io.Reader, limit uint32, handle func(frame) error) {
	frames := bufio.NewReaderSize(from, readBufferBytes)
	for {
		f, err := readFrame(frames, limit)
		if err == nil {
			err = handle(f)
		}
		if err != nil {
			c.end(err)
			return
		}
	}
}

// Read reads from the connection. It fails after timeout without a byte.
func (c *linkConn) Read(b []byte) (int, error) {
	n, err := patience.Read(c.conn, b, c.timeout)
	return n, explainTimeout("was silent", c.timeout, err)
}

func explainTimeout(what string, timeout time.Duration, err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("the peer %s for %v: %w", what, timeout, err)
	}
	return err
}

// An answerFunc receives the answers to one request, see Peer.Send.
type answerFunc = func(payload []byte, last bool, err error)

// A clientConn is the dialling end of a link. It sends requests and delivers their
// answers.
type clientConn struct {
	*linkConn
	member string // at the other end

	// Guarded by linkConn.mu.
	lastID  uint64
	answers map[uint64]answerFunc // of outstanding requests; nil after the connection has ended
}

// run serves the connection until it ends.
func (c *clientConn) run(pingEvery time.Duration) {
	var writing sync.WaitGroup
	writing.Go(func() { c.write(pingEvery) })
	c.read(c, MaxAnswerBytes, c.deliver)
	c.mu.Lock()
	lost := c.answers
	c.answers = nil
	c.mu.Unlock()
	for _, answer := range lost {
		answer(nil, true, fmt.Errorf("%w: %s: %w", ErrConnectionLost, c.member, c.cause()))
	}
	writing.Wait()
}

// send enqueues a request. If it returns an error, no byte of the request is sent.
func (c *clientConn) send(kind byte, payload []byte, answer answerFunc) (cancel func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answers == nil {
		return nil, c.cause()
	}
	if len(c.answers) >= maxOutstanding {
		return nil, fmt.Errorf("%w: %d requests are unanswered", ErrQueueFull, len(c.answers))
	}
	id := c.lastID + 1
	if err := c.enqueue(frame{typ: frameRequest, kind: kind, id: id, payload: payload}, maxRequestQueueBytes); err != nil {
		return nil, err
	}
	c.lastID = id
	c.answers[id] = answer
	return func() { c.cancel(id) }, nil
}

// cancel gives up a request and tells the other side, unless it has ended.
func (c *clientConn) cancel(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answers[id] == nil {
		return
	}
	delete(c.answers, id)
	if err := c.enqueue(frame{typ: frameCancel, id: id}, maxAnswerQueueBytes); err != nil {
		c.end(err)
	}
}

// deliver passes an answer to its request. It drops answers to requests that were
// cancelled.
func (c *clientConn) deliver(f frame) error {
	switch f.typ {
	case framePong:
		return nil
	case frameAnswer, frameFinal, frameFailure:
	default:
		return fmt.Errorf("%w: frame type %d from the accepting node", ErrProtocol, f.typ)
	}
	c.mu.Lock()
	answer := c.answers[f.id]
	if f.typ != frameAnswer {
		delete(c.answers, f.id)
	}
	c.mu.Unlock()
	switch {
	case answer == nil:
	case f.typ == frameFailure:
		answer(nil, true, fmt.Errorf("%w: %s: %s", ErrNoAnswer, c.member, f.payload))
	default:
		answer(f.payload, f.typ == frameFinal, nil)
	}
	return nil
}

// A serverConn is the accepting end of a link. It passes requests to the handler
// and sends the handler's answers.
type serverConn struct {
	*linkConn
	handler  Handler
	requests map[uint64]context.CancelFunc // unanswered ones, guarded by linkConn.mu
	ponged   time.Time                     // when the last pong was queued; used by the reading goroutine only
}

func newServerConn(c *linkConn, handler Handler) *serverConn {
	return &serverConn{linkConn: c, handler: handler, requests: make(map[uint64]context.CancelFunc), ponged: time.Now()}
}

// run serves the connection until it ends and returns why.
func (c *serverConn) run() error {
	var writing sync.WaitGroup
	writing.Go(func() { c.write(0) })
	c.read(c, MaxRequestBytes, c.handle)
	writing.Wait()
	return c.cause()
}

func (c *serverConn) handle(f frame) error {
	switch f.typ {
	case frameRequest:
		ctx, err := c.register(f.id)
		if err != nil {
			return err
		}
		c.handler.Serve(ctx, f.kind, f.payload, func(payload []byte, last bool) { c.reply(f.id, payload, last) })
		return nil
	case frameCancel:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.finish(f.id)
		return nil
	case framePing:
		return c.pong()
	}
	return fmt.Errorf("%w: frame type %d from the dialling node", ErrProtocol, f.typ)
}

// Read reads from the connection. If bytes arrive and a ping is overdue, it sends a pong unasked: on a
// long link the ping may wait behind large requests for longer than the other node waits for its pong.
func (c *serverConn) Read(b []byte) (int, error) {
	n, err := c.linkConn.Read(b)
	if err == nil && time.Since(c.ponged) > c.timeout/2 {
		err = c.pong()
	}
	return n, err
}

func (c *serverConn) pong() error {
	c.ponged = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.enqueue(frame{typ: framePong}, maxAnswerQueueBytes)
}

// register returns the context of a new request.
func (c *serverConn) register(id uint64) (context.Context, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests[id] != nil {
		return nil, fmt.Errorf("%w: request %d was sent twice", ErrProtocol, id)
	}
	if len(c.requests) >= maxOutstanding {
		return nil, fmt.Errorf("%w: %d requests are unanswered", ErrQueueFull, len(c.requests))
	}
	ctx, cancel := context.WithCancel(c.ctx)
	c.requests[id] = cancel
	return ctx, nil
}

// finish ends a request, if it has not ended yet. The caller holds mu.
func (c *serverConn) finish(id uint64) {
	if cancel := c.requests[id]; cancel != nil {
		delete(c.requests, id)
		cancel()
	}
}

// reply sends an answer to a request that has not ended. It ends the connection if
// the other node does not read its answers, because the handler cannot wait.
func (c *serverConn) reply(id uint64, payload []byte, last bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests[id] == nil || c.ctx.Err() != nil {
		return
	}
	f := frame{typ: frameAnswer, id: id, payload: payload}
	if last {
		f.typ = frameFinal
	}
	if len(payload) > MaxAnswerBytes {
		f.typ, last = frameFailure, true
		f.payload = fmt.Appendf(nil, "%v: the answer has %d bytes, %d are allowed", ErrTooLarge, len(payload), MaxAnswerBytes)
	}
	if err := c.enqueue(f, maxAnswerQueueBytes); err != nil {
		c.end(err)
	}
	if last {
		c.finish(id)
	}
}
