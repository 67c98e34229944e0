package wire

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/internal/chans"
)

// errSilent says that the node did not answer a ping.
var errSilent = errors.New("the node does not respond")

// errIdle says that a stream was closed because nothing used it.
var errIdle = errors.New("idle")

// fitsStream reports whether nodes take requests with that path over a stream.
func fitsStream(path string) bool {
	prefixes := []string{"/v1/keys", "/v1/locks", "/v1/sessions", "/v1/runs", "/v1/check", "/v1/can", "/v1/voters"}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
}

// stream is an open WebSocket to one node. It carries any number of requests at once:
// those that are enqueued while a message is being written leave together in the next.
type stream struct {
	conn   *websocket.Conn
	onLoss func(*api.StreamLoss)
	// resetter is nil if the connection cannot be reset.
	resetter *resetter
	// token is the API token with which the node judges all requests of the stream.
	token string
	// greeting has the fields that all responses of the stream share.
	greeting *Response
	opened   time.Time // before the first request
	opening  *opening
	// ctx ends, with the reason as its cause, when the stream has failed.
	ctx    context.Context
	cancel context.CancelCauseFunc
	// late is set when a request was not answered in time. Later requests go by HTTP.
	late atomic.Bool
	// enqueued (capacity 1) wakes writeLoop.
	enqueued chan struct{}
	route    route
	// unanswered is the size of the requests that wait for their first answer.
	unanswered atomic.Int64

	mu     sync.Mutex
	leader string
	lastID uint64
	queue  []api.StreamRequest
	// pending has the open requests.
	pending  map[uint64]pendingRequest
	lastUsed time.Time
	// lastHeard is when the last message or pong came.
	lastHeard time.Time
	// heartbeat wakes heartbeatLoop. While isResting is set, the next request must bring it forward.
	heartbeat *time.Timer
	isResting bool
}

type pendingRequest struct {
	// answers is closed when the stream fails.
	answers chan *Response
	// isPatient is Request.Patient.
	isPatient bool
}

// newStream returns a stream that ends with ctx.
func newStream(ctx context.Context, conn *websocket.Conn, greeting *Response, onLoss func(*api.StreamLoss)) *stream {
	s := &stream{
		conn: conn, greeting: greeting, opened: time.Now(), onLoss: onLoss, leader: greeting.Leader,
		enqueued: make(chan struct{}, 1), pending: make(map[uint64]pendingRequest),
		lastUsed: time.Now(), lastHeard: time.Now(), heartbeat: time.NewTimer(heartbeatTick),
	}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	s.route.probe = func(ctx context.Context) (*Response, error) {
		return s.do(ctx, &Request{Method: http.MethodGet, Path: streamProbePath})
	}
	return s
}

// fail closes the stream and ends all open requests. Only the first error counts.
func (s *stream) fail(err error) {
	s.mu.Lock()
	s.cancel(err)
	for id, request := range s.pending {
		close(request.answers)
		delete(s.pending, id)
	}
	s.mu.Unlock()
	s.conn.CloseNow()
}

// do sends a request and waits for its answer. A node answers a waiting acquire with
// 202 first and with the outcome later. If the outcome takes longer than r.Poll, do
// returns the 202, as HTTP would, and the client asks again at the node of its choice.
func (s *stream) do(ctx context.Context, r *Request) (*Response, error) {
	began := time.Now()
	id, answers, err := s.enqueue(r)
	if err != nil {
		return nil, &SendError{Err: err, NotSent: true}
	}
	size := int64(requestBytes + len(r.Path) + len(r.Body))
	s.unanswered.Add(size)
	defer func() { s.unanswered.Add(-size) }()
	var queued *Response
	var pollOver <-chan time.Time
	for {
		select {
		case response, ok := <-answers:
			if !ok {
				return nil, &SendError{Err: context.Cause(s.ctx)}
			}
			if response.Status != http.StatusAccepted {
				return response, nil
			}
			s.unanswered.Add(-size)
			size = 0
			r.NoteWait()
			queued, pollOver = response, time.After(r.Poll)
		case <-pollOver:
			s.abandon(id)
			queued.Leader = "" // it is as old as the poll, and would lead the client back to a former leader
			return queued, nil
		case <-ctx.Done():
			s.abandon(id)
			err := ctxError(ctx)
			isTimeout := errors.Is(err, context.DeadlineExceeded) && time.Since(began) > streamPatience
			if isTimeout && queued == nil && !r.Patient {
				s.noteTimeout()
			}
			if queued != nil {
				return nil, &SendError{Err: err, Queued: true, Report: queued.Body}
			}
			return nil, &SendError{Err: err}
		}
	}
}

// noteTimeout handles a request that has had no response. If nothing else has arrived lately either, not even a
// pong, the connection is at fault, and a new stream may work.
func (s *stream) noteTimeout() {
	if s.isSilentSince(time.Now().Add(-pongTimeout)) {
		s.fail(errSilent)
	} else {
		s.late.Store(true)
	}
}

func (s *stream) isSilentSince(t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.lastHeard.After(t)
}

// isCongested reports whether the node may read no further request until it has answered some.
func (s *stream) isCongested() bool { return s.unanswered.Load() > maxBytesAhead }

// forget ignores the answer to a request.
func (s *stream) forget(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pending, id)
}

// closeIfIdle closes the stream unless it has open requests.
func (s *stream) closeIfIdle() {
	s.mu.Lock()
	isIdle := len(s.pending) == 0
	if isIdle {
		s.cancel(errIdle)
	}
	s.mu.Unlock()
	if isIdle {
		s.fail(errIdle)
	}
}

// ping asks for a sign of life.
func (s *stream) ping(ctx context.Context) (*Response, error) {
	if err := s.conn.Ping(ctx); err != nil {
		return nil, &SendError{Err: err, NotSent: true}
	}
	s.mu.Lock()
	s.lastHeard = time.Now()
	s.mu.Unlock()
	return s.probeResponse(), nil
}

// probeResponse returns the response to a probe that has succeeded.
func (s *stream) probeResponse() *Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.response(&api.StreamMessage{Status: http.StatusOK})
}

// response converts m. The caller must hold s.mu.
func (s *stream) response(m *api.StreamMessage) *Response {
	return &Response{
		Status: m.Status, Body: m.Body, Node: s.greeting.Node, Leader: s.leader, RequestID: s.greeting.RequestID,
		RetryAfter: min(time.Duration(m.RetryAfterMS)*time.Millisecond, maxRetryAfter),
		Staleness:  time.Duration(m.StalenessMS) * time.Millisecond,
	}
}

func (s *stream) enqueue(r *Request) (uint64, <-chan *Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return 0, nil, context.Cause(s.ctx)
	}
	if s.isResting && !r.Patient {
		s.isResting = false
		s.heartbeat.Reset(heartbeatTick)
	}
	s.lastID++
	answers := make(chan *Response, 2) // a 202 and the outcome
	s.pending[s.lastID] = pendingRequest{answers, r.Patient}
	s.push(api.StreamRequest{ID: s.lastID, Method: r.Method, Path: r.Path, Body: r.Body})
	return s.lastID, answers, nil
}

// abandon drops a request and tells the node not to answer it.
func (s *stream) abandon(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, open := s.pending[id]; open {
		delete(s.pending, id)
		s.push(api.StreamRequest{ID: id, Cancel: true})
	}
}

// push adds to the queue and wakes writeLoop. The caller must hold s.mu.
func (s *stream) push(r api.StreamRequest) {
	s.queue = append(s.queue, r)
	s.lastUsed = time.Now()
	chans.TrySend(s.enqueued, struct{}{})
}

func (s *stream) writeLoop() {
	var buffer bytes.Buffer
	for chans.Await(s.ctx, s.enqueued) {
		// Let runnable callers enqueue their requests, so that they join this message.
		runtime.Gosched()
		s.mu.Lock()
		queue := s.queue
		s.queue = make([]api.StreamRequest, 0, min(len(queue), maxBatchRequests)) // the same callers will return
		s.mu.Unlock()
		for len(queue) > 0 {
			n := batchSize(queue)
			if err := s.write(queue[:n], &buffer); err != nil {
				s.fail(err)
				return
			}
			queue = queue[n:]
		}
	}
}

// batchSize returns how many requests at the front of the queue fit into one message.
func batchSize(queue []api.StreamRequest) int {
	size := 0
	for i := range queue {
		size += len(queue[i].Path) + len(queue[i].Body)
		if i > 0 && (size > maxBatchBytes || i == maxBatchRequests) {
			return i
		}
	}
	return len(queue)
}

// write encodes one message into a buffer and sends it.
func (s *stream) write(batch []api.StreamRequest, message *bytes.Buffer) error {
	message.Reset()
	if err := json.MarshalWrite(message, batch); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, writeTimeout)
	defer cancel()
	return s.conn.Write(ctx, websocket.MessageText, message.Bytes())
}

// readBuffer is the memory that readLoop reuses for each message.
type readBuffer struct {
	message bytes.Buffer
	entries []api.StreamMessage
}

func (s *stream) readLoop() {
	var buffer readBuffer
	for {
		if err := s.readMessage(s.ctx, &buffer); err != nil {
			s.fail(err)
			return
		}
		if buffer.message.Cap() > maxKeptBytes {
			buffer = readBuffer{}
		}
	}
}

// readMessage reads one message into a buffer and hands out its entries.
func (s *stream) readMessage(ctx context.Context, buffer *readBuffer) error {
	_, reader, err := s.conn.Reader(ctx)
	if err != nil {
		return err
	}
	buffer.message.Reset()
	if _, err := buffer.message.ReadFrom(reader); err != nil {
		return err
	}
	if err := api.Unmarshal(buffer.message.Bytes(), &buffer.entries); err != nil {
		return err
	}
	defer clear(buffer.entries) // the callers own the bodies
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastHeard = time.Now()
	for i := range buffer.entries {
		m := &buffer.entries[i]
		switch {
		case m.Lost != nil:
			s.onLoss(m.Lost)
		case m.Leader != nil:
			s.leader = m.Leader.ClientURL
		case s.pending[m.ID].answers != nil:
			select {
			case s.pending[m.ID].answers <- s.response(m):
			default:
				return fmt.Errorf("request %d has more than one outcome", m.ID)
			}
			if m.Status != http.StatusAccepted {
				delete(s.pending, m.ID)
			}
		}
	}
	return nil
}

// heartbeatLoop closes the stream when the node stops responding, or after idleTimeout without
// requests. It leaves a stream alone while only patient requests wait on it.
func (s *stream) heartbeatLoop() {
	for chans.Await(s.ctx, s.heartbeat.C) {
		s.mu.Lock()
		s.isResting = !s.hasImpatientRequest()
		unused, quiet, pause := time.Since(s.lastUsed), time.Since(s.lastHeard), heartbeatTick
		idle := len(s.pending) == 0 && unused > idleTimeout
		silent := len(s.pending) == 0 && quiet > restTimeout || !s.isResting && quiet > silenceTimeout
		if s.isResting {
			pause = max(pause, min(restTimeout-quiet, idleTimeout-unused))
		}
		s.heartbeat.Reset(pause)
		s.mu.Unlock()
		if idle {
			s.fail(errIdle)
			return
		}
		if !silent {
			continue
		}
		ctx, cancel := context.WithTimeout(s.ctx, pongTimeout)
		_, err := s.ping(ctx)
		cancel()
		if err != nil {
			s.fail(errSilent)
			return
		}
	}
}

// hasImpatientRequest needs s.mu.
func (s *stream) hasImpatientRequest() bool {
	for _, request := range s.pending {
		if !request.isPatient {
			return true
		}
	}
	return false
}
