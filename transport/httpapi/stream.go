package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"maps"
	"net/http"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// serveStream upgrades the connection to a stream of requests (docs/STREAM.md) and serves it
// until it ends.
func (s *Server) serveStream(x *exchange, _ *request) {
	if p := x.checkUpgrade(); p != nil {
		x.refuse(p)
		return
	}
	if s.draining.Err() != nil || !s.open.Add() {
		x.refuse(api.NewProblem(api.CodeShuttingDown, "the node is shutting down; open the stream on another node"))
		return
	}
	defer s.open.Done()
	permit, p := s.limits.Streams.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		x.refuse(p)
		return
	}
	defer permit.Release()
	x.w.Header().Set(api.HeaderIndex, strconv.FormatUint(s.index.AtLeast(0), 10))
	// checkUpgrade has checked the origin.
	conn, err := websocket.Accept(x.w, x.r, &websocket.AcceptOptions{InsecureSkipVerify: true})
	if err != nil {
		s.config.Logger.Debug("stream not opened", "error", err)
		panic(http.ErrAbortHandler)
	}
	x.status = http.StatusSwitchingProtocols
	s.metrics.streams.Inc()
	defer s.metrics.streams.Dec()
	c := &connection{
		s: s, conn: conn, agent: x.r.UserAgent(), who: &x.who,
		waiting: make(map[uint64]waiter), wake: make(chan struct{}, 1), writing: make(chan struct{}, 1),
		backlog: s.limits.NewBacklog(&x.who),
	}
	c.ctx, c.cancel = context.WithCancel(cluster.WithClient(context.Background(), x.who.Account()))
	c.run()
}

// checkUpgrade returns the problem of a request that opens no stream.
func (x *exchange) checkUpgrade() *api.Problem {
	header := x.r.Header
	key, err := base64.StdEncoding.DecodeString(header.Get("Sec-WebSocket-Key"))
	switch {
	case x.r.Method != http.MethodGet, !x.r.ProtoAtLeast(1, 1), x.r.ProtoMajor > 1,
		!hasToken(header["Connection"], "upgrade"), !hasToken(header["Upgrade"], "websocket"):
		x.w.Header().Set("Connection", "Upgrade")
		x.w.Header().Set("Upgrade", "websocket")
		return api.NewProblem(api.CodeUpgradeRequired, "a stream is a WebSocket over HTTP/1.1; if a proxy strips upgrades, make each request on its own path")
	case header.Get("Sec-WebSocket-Version") != "13":
		x.w.Header().Set("Sec-WebSocket-Version", "13")
		return problem.BadField("Sec-WebSocket-Version", "must be 13 (RFC 6455)")
	case err != nil || len(key) != 16:
		return problem.BadField("Sec-WebSocket-Key", "must be 16 bytes in base64 (RFC 6455)")
	case !sameOrigin(x.r):
		return api.NewProblem(api.CodeForbidden, "a web page of another origin may not open a stream; open it from your own server")
	}
	return nil
}

func hasToken(lines []string, token string) bool {
	for _, line := range lines {
		for part := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(part), token) {
				return true
			}
		}
	}
	return false
}

// connection is one open stream. The handler's goroutine reads requests. Another goroutine
// writes all answers that are ready as one message. Commands need no goroutine: the node calls
// handleReply with their results.
type connection struct {
	s     *Server
	conn  *websocket.Conn
	who   *admission.Client
	agent string
	// ctx ends with the stream. The node then stops waiting on behalf of its requests.
	ctx    context.Context
	cancel context.CancelFunc
	// tasks are the goroutines of queries and keepalives.
	tasks sync.WaitGroup
	// leaderTerm is the term of the leader that the client knows. Only the writer uses it.
	leaderTerm uint64
	// writing has an element while the writer sends answers.
	writing chan struct{}
	// backlog has the requests in the state running.
	backlog *admission.Backlog

	mu sync.Mutex
	// inFlight counts the requests in the state running.
	inFlight int
	// waiting are the acquires that wait for a lock, or may have to, by id.
	waiting map[uint64]waiter
	// unsent are the entries to be written.
	unsent []outgoing
	// closing is set when the writer must end the stream.
	closing *closeFrame
	// wake has an element when there is something for the writer to do.
	wake chan struct{}
}

// closeFrame says why a stream ends. With code 0 the client has ended it already.
type closeFrame struct {
	code   websocket.StatusCode
	reason string
}

// streamRequest is one request of a stream.
type streamRequest struct {
	id    uint64
	size  int
	route string
	begun time.Time
	op    operation.Operation

	// connection.mu guards state. It only grows.
	state requestState
	// queued is set when the request waits for a lock.
	queued *cluster.Reply
}

// waiter is an acquire that waits for a lock, or may have to.
type waiter struct {
	request  *streamRequest
	renewals admission.Permit
}

type requestState int

const (
	running requestState = iota
	// queuedForLock means that the client got a 202 and awaits another answer.
	queuedForLock
	// finished means that the request has its last answer, or that the client cancelled it.
	finished
)

// outgoing is one entry of a message to the client: a lost hold or session, or an answer to
// request. The answer to a command follows from the node's reply.
type outgoing struct {
	request  *streamRequest
	reply    *cluster.Reply
	response operation.Response
	lost     *api.StreamLoss
}

// run serves the stream until it ends and its goroutines have ended. Requests that wait for a
// lock stay queued.
func (c *connection) run() {
	defer c.conn.CloseNow()
	defer c.backlog.Close()
	defer context.AfterFunc(c.s.closing, func() { c.conn.CloseNow() })()
	defer context.AfterFunc(c.s.draining, func() {
		c.close(websocket.StatusGoingAway, "the node is shutting down; go on at another node with the same seqs")
	})()
	defer c.s.watchAccess(func(users *access.Registry) *api.Problem { return problem.CheckCaller(users, c.who.Caller) }, func(*api.Problem) {
		c.close(websocket.StatusPolicyViolation, "the stream has no valid token any more; open another with a new token")
	})()
	var writer sync.WaitGroup
	writer.Go(c.write)
	c.read()
	c.close(0, "")
	writer.Wait()
	c.cancelWaits()
	c.cancel()
	c.tasks.Wait()
	c.s.watcher.forget(c)
}

// cancelWaits ends the waits one after the other, with pauses. The end of c.ctx would start a goroutine for each.
func (c *connection) cancelWaits() {
	c.mu.Lock()
	ids := slices.Collect(maps.Keys(c.waiting))
	c.mu.Unlock()
	for i, id := range ids {
		c.cancelWait(id)
		if (i+1)%cancelBatch == 0 {
			wait(c.s.closing, cancelPause)
		}
	}
}

// read takes messages until the connection breaks or a message is malformed.
func (c *connection) read() {
	c.conn.SetReadLimit(api.MaxStreamBytes)
	// A client may be silent between messages, but not within one.
	slow := time.AfterFunc(bodyTimeout, func() { c.conn.CloseNow() })
	slow.Stop()
	for {
		kind, reader, err := c.conn.Reader(context.Background())
		if err == nil && kind != websocket.MessageText {
			c.close(websocket.StatusUnsupportedData, "send text messages: an array of requests in JSON")
			return
		}
		message := c.s.buffers.Get().(*bytes.Buffer)
		message.Reset()
		if err == nil {
			slow.Reset(bodyTimeout)
			_, err = message.ReadFrom(reader)
			slow.Stop()
		}
		if err != nil {
			return
		}
		err = c.handleInTurn(message.Bytes())
		c.s.buffers.Put(message)
		if err != nil {
			reason := err.Error()
			reason = strings.ToValidUTF8(reason[:min(len(reason), maxCloseReasonBytes)], "")
			c.close(websocket.StatusInvalidFramePayloadData, reason)
			return
		}
	}
}

// handleInTurn delays a message while the client does not read its answers, or while its backlog is
// full. It drops the message if the stream is ending.
func (c *connection) handleInTurn(message []byte) (err error) {
	c.writing <- struct{}{}
	<-c.writing
	c.backlog.Reserve(message)
	defer c.backlog.Settle()
	if !c.isClosing() {
		c.s.limits.InTurn(c.who, func() { err = c.handleMessage(message) })
	}
	return err
}

// close has the writer end the stream. The first reason counts.
func (c *connection) close(code websocket.StatusCode, reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing == nil {
		c.closing = &closeFrame{code, reason}
	}
	c.wakeWriter()
}

func (c *connection) isClosing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing != nil
}

func (c *connection) wakeWriter() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// handleMessage decodes the requests of one message and carries them out. Its commands go to
// the node together.
func (c *connection) handleMessage(message []byte) error {
	requests, err := api.UnmarshalStreamRequests(message)
	if err != nil {
		return err
	}
	begun, queries := time.Now(), 0
	commands := make([]*gate.Command, 0, len(requests))
	senders := make([]*streamRequest, 0, len(requests))
	for i := range requests {
		r := &requests[i]
		if r.Cancel {
			continue
		}
		q := &streamRequest{id: r.ID, size: c.backlog.Assign(r), begun: begun, route: unknownRoute}
		switch p := c.admit(q, r); {
		case p != nil:
			c.finish(q, outgoing{response: operation.Refusal(p)})
		case q.op.Command != nil:
			commands = append(commands, q.op.Command)
			senders = append(senders, q)
		default:
			c.tasks.Go(func() {
				defer c.recover()
				c.query(q)
			})
			if queries++; queries%startBatch == 0 {
				runtime.Gosched() // or other clients wait in the run queue behind thousands of these
			}
		}
	}
	if len(commands) > 0 {
		c.s.node.Submit(c.ctx, commands, func(nth int, reply *cluster.Reply, err error) { c.handleReply(senders[nth], reply, err) })
	}
	for i := range requests {
		if requests[i].Cancel {
			c.cancelWait(requests[i].ID)
		}
	}
	return nil
}

// admit counts a request as running and decodes it.
func (c *connection) admit(q *streamRequest, r *api.StreamRequest) *api.Problem {
	c.mu.Lock()
	c.inFlight++
	full := c.inFlight > api.MaxStreamInFlight
	c.mu.Unlock()
	if full {
		return api.NewProblem(api.CodeOverloaded, "too many requests of this stream are not answered yet; wait for answers, or open another stream")
	}
	if p := c.decode(q, r); p != nil {
		return p
	}
	if !q.op.MayWait() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) >= api.MaxStreamWaiting {
		return api.NewProblem(api.CodeOverloaded, "too many requests of this stream wait for locks; wait for answers, or open another stream")
	}
	if _, taken := c.waiting[q.id]; taken {
		return problem.BadField("id", "is that of a request that still waits; use another id")
	}
	renewals, p := c.s.limits.Renewals.Acquire(c.ctx, c.who, q.op.Renewals())
	if p == nil {
		c.waiting[q.id] = waiter{q, renewals}
	}
	return p
}

// decode finds the route of a request and decodes its operation.
func (c *connection) decode(q *streamRequest, r *api.StreamRequest) *api.Problem {
	path, params, _ := strings.Cut(r.Path, "?")
	method := cmp.Or(r.Method, http.MethodPost)
	route, arg, allowed := c.s.router.find(method, path)
	switch {
	case route == nil && len(allowed) == 0:
		return unknownPath(path)
	case route == nil:
		return wrongMethod(path, allowed)
	case route.decode == nil || method == http.MethodHead:
		return api.NewProblem(api.CodeNotFound, "the path "+path+" is not for streams; ask for it by HTTP")
	case len(r.Body) > api.MaxBodyBytes:
		return bodyTooLarge()
	}
	q.route = route.pattern
	decoding := &request{arg: arg, body: r.Body, agent: c.agent, who: c.who, need: route.need}
	decoding.readParams(params, route.params)
	q.op = route.decode(decoding)
	return decoding.problem
}

// query answers a query or a keepalive.
func (c *connection) query(q *streamRequest) {
	a, leases := c.s.executor.Answer(c.ctx, &q.op)
	for _, l := range leases {
		if l.Alive {
			c.s.watcher.watch(c, l.ID, l.Lost)
		}
	}
	c.finish(q, outgoing{response: a})
}

// handleReply takes the result of a command. If the request has to wait for a lock, the node
// calls handleReply again when the wait is over, possibly before the first call.
func (c *connection) handleReply(q *streamRequest, reply *cluster.Reply, err error) {
	if err == nil {
		err = reply.Err
	}
	switch {
	case err != nil:
		c.finish(q, outgoing{response: operation.Refusal(operation.NodeProblem(err, q.op.Command))})
		return
	case reply.Result.Code == gate.Queued:
		c.queue(q, reply)
		return
	case reply.Result.Code == gate.SessionOpened:
		c.s.watcher.watch(c, reply.Result.Session, 0)
	}
	c.finish(q, outgoing{reply: reply})
}

// queue tells the client that its request waits for a lock.
func (c *connection) queue(q *streamRequest, reply *cluster.Reply) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q.state != running {
		reply.Close() // the last answer came first, or the client has cancelled the request
		return
	}
	c.advance(q, queuedForLock)
	q.queued = reply
	c.enqueue(outgoing{request: q, reply: reply})
}

// finish sends the last answer to a request, unless the client has cancelled it. It does not
// block.
func (c *connection) finish(q *streamRequest, o outgoing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q.state == finished {
		return
	}
	c.advance(q, finished)
	o.request = q
	c.enqueue(o)
}

// reportLoss leaves out the report if the client has too much to read. The next keepalive tells
// it the number of losses.
func (c *connection) reportLoss(loss *api.StreamLoss) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.unsent) < maxUnsent {
		c.enqueue(outgoing{lost: loss})
	}
}

// cancelWait gives up the answer to a request that waits for a lock, or may have to. The
// request stays queued.
func (c *connection) cancelWait(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q := c.waiting[id].request; q != nil {
		c.advance(q, finished)
		if q.queued != nil {
			q.queued.Close()
		}
	}
}

// advance moves a request to a later state and keeps the counts. The caller holds c.mu.
func (c *connection) advance(q *streamRequest, to requestState) {
	switch q.state {
	case running:
		c.inFlight--
		c.backlog.Release(q.size)
	case queuedForLock:
		c.s.metrics.waiting.Dec()
	}
	q.state = to
	if to == queuedForLock {
		c.s.metrics.waiting.Inc()
	} else if w := c.waiting[q.id]; w.request == q {
		delete(c.waiting, q.id)
		w.renewals.Release()
	}
}

// enqueue hands an entry to the writer. The caller holds c.mu.
func (c *connection) enqueue(o outgoing) {
	c.unsent = append(c.unsent, o)
	c.wakeWriter()
}

// write writes messages until the stream ends.
func (c *connection) write() {
	defer c.recover()
	m := messageWriter{buf: new(bytes.Buffer)}
	m.begin()
	m.add(entry{StreamMessage: api.StreamMessage{Hello: &api.StreamHello{
		Node: c.s.config.NodeName, MaxInFlight: api.MaxStreamInFlight,
		MaxWaiting: api.MaxStreamWaiting, MaxMessageBytes: api.MaxStreamBytes,
	}}})
	if !c.send(&m) {
		return
	}
	for range c.wake {
		c.mu.Lock()
		batch, closing := c.unsent, c.closing
		c.unsent = nil
		c.mu.Unlock()
		if !c.sendAll(batch) {
			return
		}
		if closing != nil {
			if closing.code != 0 {
				// An error means that the client is gone.
				_ = c.conn.Close(closing.code, closing.reason)
			}
			return
		}
	}
}

// entry is an api.StreamMessage whose body is not JSON yet.
type entry struct {
	api.StreamMessage
	Body any `json:"body,omitzero"`
}

// messageWriter encodes the entries of one message after another into the same buffer.
type messageWriter struct {
	buf     *bytes.Buffer
	encoder jsontext.Encoder
	entries int
}

func (m *messageWriter) begin() {
	m.buf.Reset()
	m.encoder.Reset(m.buf, operation.MarshalOptions)
	m.entries = 0
	m.must(m.encoder.WriteToken(jsontext.BeginArray))
}

func (m *messageWriter) add(e entry) {
	m.must(json.MarshalEncode(&m.encoder, &e))
	m.entries++
}

func (m *messageWriter) must(err error) {
	if err != nil {
		panic("httpapi: a message does not encode: " + err.Error())
	}
}

// sendAll writes the entries as one message, or as several if they are long.
func (c *connection) sendAll(batch []outgoing) bool {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	m := &messageWriter{buf: c.s.buffers.Get().(*bytes.Buffer)}
	defer c.s.buffers.Put(m.buf)
	m.begin()
	if leader := c.s.leader(); leader != nil && leader.Term != c.leaderTerm {
		c.leaderTerm = leader.Term
		m.add(entry{StreamMessage: api.StreamMessage{Leader: leader}})
	}
	for {
		c.s.limits.InTurn(c.who, func() {
			for len(batch) > 0 && m.encoder.OutputOffset() < maxMessageBytes {
				m.add(c.entry(&batch[0]))
				batch = batch[1:]
			}
		})
		if m.entries > 0 && !c.send(m) {
			return false
		}
		if len(batch) == 0 {
			return true
		}
		m.begin()
	}
}

func (c *connection) entry(o *outgoing) entry {
	if o.lost != nil {
		return entry{StreamMessage: api.StreamMessage{Lost: o.lost}}
	}
	q, a := o.request, o.response
	if o.reply != nil {
		a = c.s.executor.Result(&q.op, o.reply)
	}
	e := entry{Body: a.Body}
	e.ID, e.Status, e.Index = q.id, a.Status, c.s.index.AtLeast(a.Index)
	switch a.Status {
	case http.StatusAccepted: // another answer follows
		return e
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		e.RetryAfterMS = operation.RetryAfter.Milliseconds()
	}
	if a.StalenessMS != nil {
		e.StalenessMS = *a.StalenessMS
	}
	c.s.metrics.countRefusal(&a)
	c.s.metrics.count(q.route, a.Status, time.Since(q.begun))
	return e
}

// send writes one message. It returns false if the client is gone or has not taken the message
// in time; the connection is cut then.
func (c *connection) send(m *messageWriter) bool {
	m.must(m.encoder.WriteToken(jsontext.EndArray))
	ctx, cancel := context.WithTimeout(context.Background(), streamWriteTimeout)
	defer cancel()
	if c.conn.Write(ctx, websocket.MessageText, m.buf.Bytes()) != nil {
		c.close(0, "")
		c.conn.CloseNow() // megabytes of requests may have arrived, which the reader must not begin
		return false
	}
	return true
}

// recover keeps a panic from ending the node. The stream ends instead.
func (c *connection) recover() {
	if crash := recover(); crash != nil {
		c.s.config.Logger.Error("a stream panicked", "panic", crash, "stack", string(debug.Stack()))
		c.conn.CloseNow()
	}
}
