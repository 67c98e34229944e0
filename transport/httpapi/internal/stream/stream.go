package stream

import (
	"cmp"
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// stream is one open stream. The handler's goroutine reads requests. Another goroutine
// writes all responses that are ready as one message. Commands need no goroutine: the node calls
// handleReply with their results.
type stream struct {
	*Server

	conn   *websocket.Conn
	client *admission.Client
	agent  string
	// ctx is cancelled when the stream closes. The node then stops waiting on behalf of its requests.
	ctx    context.Context
	cancel context.CancelFunc
	// tasks are the goroutines of keepalives, and of the queries that are stale or must wait.
	tasks sync.WaitGroup
	// leaderTerm is the term of the leader that the client knows. Only the writer uses it.
	leaderTerm uint64
	// writing has an element while the writer sends responses.
	writing chan struct{}
	// watched are the sessions whose losses the stream reports. sessionWatcher.mu guards it.
	watched map[gate.SessionID]bool
	// backlog counts the requests in the state running.
	backlog *admission.Backlog
	// lastKeepalive is when the latest keepalive arrived. Only the reader uses it.
	lastKeepalive time.Time

	mu sync.Mutex
	// inFlight counts the requests in the state running.
	inFlight int
	// waiting are the acquires that wait for a lock, or may have to, by id.
	waiting map[uint64]waiter
	// unsent are the entries to be written.
	unsent []outgoing
	// closing is set when the writer must close the stream.
	closing *closeFrame
	// wake has an element when there is something for the writer to do.
	wake chan struct{}
}

// closeFrame is why a stream closes. With code 0 the client has closed it already.
type closeFrame struct {
	code   websocket.StatusCode
	reason string
}

// request is one request of a stream.
type request struct {
	id    uint64
	size  int
	route string
	begun time.Time
	op    operation.Operation

	// stream.mu guards state. It only grows.
	state requestState
	// queued is set when the request waits for a lock.
	queued *cluster.Reply
}

// waiter is an acquire that waits for a lock, or may have to.
type waiter struct {
	request  *request
	renewals admission.Permit
}

type requestState int

const (
	running requestState = iota
	// queuedForLock means that the client got a 202 and awaits another response.
	queuedForLock
	// finished means that the request has its last response, or that the client cancelled it.
	finished
)

// outgoing is one entry of a message to the client: a lost hold or session, or a response to
// request. The response to a command follows from the node's reply.
type outgoing struct {
	request  *request
	reply    *cluster.Reply
	response operation.Response
	lost     *api.StreamLoss
}

// run serves the stream until it closes and its goroutines have exited. Requests that wait for a
// lock stay queued.
func (s *stream) run() {
	defer s.conn.CloseNow()
	defer s.backlog.Close()
	defer context.AfterFunc(s.cutOff, func() { s.conn.CloseNow() })()
	goodbye := func() {
		s.close(websocket.StatusGoingAway, "the node is shutting down; continue on another node with the same seqs")
	}
	defer context.AfterFunc(s.config.Draining, goodbye)()
	if s.leaving.Err() == nil { // a client that has come back has no other node
		defer context.AfterFunc(s.leaving, func() { time.AfterFunc(rand.N(s.leaveTime), goodbye) })()
	}
	defer s.config.WatchCaller(s.client, func() {
		s.close(websocket.StatusPolicyViolation,
			"the stream's token is no longer valid; open another with a new token")
	})()
	var writer sync.WaitGroup
	writer.Go(s.write)
	s.read()
	s.close(0, "")
	writer.Wait()
	s.cancelWaits()
	s.cancel()
	s.tasks.Wait()
	s.watcher.forget(s)
}

// cancelWaits cancels the waits one after the other. Cancelling s.ctx would start a
// goroutine for each.
func (s *stream) cancelWaits() {
	s.mu.Lock()
	ids := slices.Collect(maps.Keys(s.waiting))
	s.mu.Unlock()
	for _, id := range ids {
		s.cancelWait(id)
	}
}

// read takes messages until the connection breaks or a message is malformed.
func (s *stream) read() {
	s.conn.SetReadLimit(api.MaxStreamBytes)
	// A client may be silent between messages, but not within one.
	slow := time.AfterFunc(s.config.MessageTimeout, func() { s.conn.CloseNow() })
	slow.Stop()
	for {
		kind, reader, err := s.conn.Reader(context.Background())
		if err == nil && kind != websocket.MessageText {
			s.close(websocket.StatusUnsupportedData, "send text messages: an array of requests in JSON")
			return
		}
		if err != nil || !s.readMessage(reader, slow) {
			return
		}
	}
}

// readMessage reads and handles a message that has begun to arrive, and reports whether the stream can continue.
// Only a large message needs a permit, so that a node can keep thousands of streams open.
func (s *stream) readMessage(reader io.Reader, slow *time.Timer) bool {
	slow.Reset(s.config.MessageTimeout)
	defer slow.Stop()
	message := s.buffers.get(false)
	defer s.buffers.put(message)
	if _, err := message.ReadFrom(io.LimitReader(reader, smallMessageBytes)); err != nil {
		return false
	}
	if head := message.Bytes(); len(head) == smallMessageBytes {
		permit, p := s.config.Limits.LargeMessages.Acquire(s.cutOff, s.client, 1)
		if p != nil {
			return false
		}
		defer permit.Release()
		message = s.buffers.get(true)
		defer s.buffers.put(message)
		message.Write(head)
		if _, err := message.ReadFrom(reader); err != nil {
			return false
		}
	}
	slow.Stop()
	err := s.handleInTurn(message.Bytes())
	if err != nil {
		reason := err.Error()
		reason = strings.ToValidUTF8(reason[:min(len(reason), maxCloseReasonBytes)], "")
		s.close(websocket.StatusInvalidFramePayloadData, reason)
	}
	return err == nil
}

// handleInTurn delays a message while the client does not read its responses, or while its backlog is
// full. It drops the message if the stream is closing.
func (s *stream) handleInTurn(message []byte) (err error) {
	s.writing <- struct{}{}
	<-s.writing
	s.backlog.Reserve(message)
	defer s.backlog.Settle()
	if !s.isClosing() {
		s.config.Limits.InTurn(s.client, func() { err = s.handleMessage(message) })
	}
	return err
}

// close has the writer close the stream. The first reason counts.
func (s *stream) close(code websocket.StatusCode, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closing = cmp.Or(s.closing, &closeFrame{code, reason})
	chans.TrySend(s.wake, struct{}{})
}

func (s *stream) isClosing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closing != nil
}

// handleMessage decodes the requests of one message and carries them out. Its commands go to
// the node together, and so do its queries, unless they must wait for the client's limits.
func (s *stream) handleMessage(message []byte) error {
	requests, err := api.UnmarshalStreamRequests(message)
	if err != nil {
		return err
	}
	begun, queries := time.Now(), 0
	commands := make([]*gate.Command, 0, len(requests))
	senders := make([]*request, 0, len(requests))
	var batch operation.Queries
	var askers []*request
	defer func() { // after a panic, too, because the batch holds permits
		s.config.Executor.Submit(s.ctx, batch, func(nth int, a operation.Response) {
			s.finish(askers[nth], outgoing{response: a})
		})
	}()
	for i := range requests {
		r := &requests[i]
		if r.Cancel {
			continue
		}
		q := &request{id: r.ID, size: s.backlog.Assign(r), begun: begun}
		switch p := s.admit(q, r); {
		case p != nil:
			s.finish(q, outgoing{response: operation.Refusal(p)})
		case q.op.Command != nil:
			commands = append(commands, q.op.Command)
			senders = append(senders, q)
		case s.config.Executor.TryAdd(&batch, &q.op):
			askers = append(askers, q)
		default:
			pause := s.pauseBefore(q)
			s.tasks.Go(func() {
				defer s.recover()
				if pause > 0 {
					chans.Sleep(s.ctx, pause)
				}
				s.query(q)
			})
			if queries++; queries%startBatch == 0 {
				runtime.Gosched() // or other clients wait in the run queue behind thousands of these
			}
		}
	}
	if len(commands) > 0 {
		s.config.Node.Submit(s.ctx, commands, func(nth int, reply *cluster.Reply, err error) {
			s.handleReply(senders[nth], reply, err)
		})
	}
	for i := range requests {
		if requests[i].Cancel {
			s.cancelWait(requests[i].ID)
		}
	}
	return nil
}

// admit counts a request as running and decodes it.
func (s *stream) admit(q *request, r *api.StreamRequest) *api.Problem {
	s.mu.Lock()
	s.inFlight++
	full := s.inFlight > api.MaxStreamInFlight
	s.mu.Unlock()
	if full {
		return api.NewProblem(api.CodeOverloaded,
			"this stream has too many pending requests; wait for responses, or open another stream")
	}
	var p *api.Problem
	if q.route, q.op, p = s.config.Decode(s.client, s.agent, r); p != nil {
		return p
	}
	if !q.op.MayWait() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) >= api.MaxStreamWaiting {
		return api.NewProblem(api.CodeOverloaded,
			"too many requests on this stream are waiting for locks; wait for responses, or open another stream")
	}
	if _, taken := s.waiting[q.id]; taken {
		return problem.BadField("id", "belongs to a request that is still waiting; use another id")
	}
	renewals, p := s.config.Limits.Renewals.Acquire(s.ctx, s.client, q.op.Renewals())
	if p == nil {
		s.waiting[q.id] = waiter{q, renewals}
	}
	return p
}

// pauseBefore makes the keepalives of calm streams wait for the same tick, so that they share one confirmation of
// the leader. It delays neither a client that has just reconnected, nor one that renews sessions one after the other.
func (s *stream) pauseBefore(q *request) time.Duration {
	if q.op.Keepalive == nil {
		return 0
	}
	former := s.lastKeepalive
	if s.lastKeepalive = q.begun; former.IsZero() || q.begun.Sub(former) < calmTime {
		return 0
	}
	return keepaliveTick - q.begun.Sub(s.started)%keepaliveTick
}

// query answers a query or a keepalive.
func (s *stream) query(q *request) {
	a, leases := s.config.Executor.Answer(s.ctx, &q.op)
	for _, l := range leases {
		if l.Alive {
			s.watcher.watch(s, l.ID, l.Lost)
		}
	}
	s.finish(q, outgoing{response: a})
}

// handleReply takes the result of a command. If the request has to wait for a lock, the node
// calls handleReply again when the wait is over, possibly before the first call.
func (s *stream) handleReply(q *request, reply *cluster.Reply, err error) {
	if err == nil {
		err = reply.Err
	}
	if err != nil {
		s.finish(q, outgoing{response: operation.Refusal(operation.NodeProblem(err, q.op.Command))})
		return
	}
	switch code := reply.Result.Code; {
	case code == gate.SessionOpened:
		s.watcher.watch(s, reply.Result.Session, 0)
	case code == gate.Acquired, code == gate.Queued:
		if q.op.Command.Op.(*gate.Acquire).Open != nil {
			s.watcher.watch(s, q.op.Command.Session, 0)
		}
	}
	if reply.Result.Code == gate.Queued {
		s.queue(q, reply)
		return
	}
	if receipt := q.op.Receipt(reply.Result); receipt != nil {
		s.config.Node.Submit(s.ctx, []*gate.Command{receipt}, func(int, *cluster.Reply, error) {
			s.finish(q, outgoing{reply: reply})
		})
		return
	}
	s.finish(q, outgoing{reply: reply})
}

// queue tells the client that its request waits for a lock.
func (s *stream) queue(q *request, reply *cluster.Reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.state != running {
		reply.Close() // the last response came first, or the client has cancelled the request
		return
	}
	s.advance(q, queuedForLock)
	q.queued = reply
	s.enqueue(outgoing{request: q, reply: reply})
}

// finish sends the last response to a request, unless the client has cancelled it. It does not
// block.
func (s *stream) finish(q *request, o outgoing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.state == finished {
		return
	}
	s.advance(q, finished)
	o.request = q
	s.enqueue(o)
}

// reportLoss leaves out the report if the client has too much to read. The next keepalive tells
// it the number of losses.
func (s *stream) reportLoss(loss *api.StreamLoss) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unsent) < maxUnsent {
		s.enqueue(outgoing{lost: loss})
	}
}

// cancelWait gives up the response to a request that waits for a lock, or may have to. The
// request stays queued.
func (s *stream) cancelWait(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q := s.waiting[id].request; q != nil {
		s.advance(q, finished)
		if q.queued != nil {
			q.queued.Close()
		}
	}
}

// advance moves a request to a later state and keeps the counts. The caller holds s.mu.
func (s *stream) advance(q *request, to requestState) {
	switch q.state {
	case running:
		s.inFlight--
		s.backlog.Release(q.size)
	case queuedForLock:
		s.config.Waiting.Dec()
	}
	q.state = to
	if to == queuedForLock {
		s.config.Waiting.Inc()
	} else if w := s.waiting[q.id]; w.request == q {
		delete(s.waiting, q.id)
		w.renewals.Release()
	}
}

// enqueue hands an entry to the writer. The caller holds s.mu.
func (s *stream) enqueue(o outgoing) {
	s.unsent = append(s.unsent, o)
	chans.TrySend(s.wake, struct{}{})
}

// recover keeps a panic from killing the node. The stream closes instead.
func (s *stream) recover() {
	if crash := recover(); crash != nil {
		s.config.Logger.Error("a stream panicked", "panic", crash, "stack", string(debug.Stack()))
		s.conn.CloseNow()
	}
}
