package lockd

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"runtime"
	"strconv"
	"sync"

	"github.com/coder/websocket"
)

var errClosed = errors.New("the stream is closed")

// sharedStream is a transport that many clients share: a stream to one node, or to the next one
// after a failure.
type sharedStream struct {
	hosts         []string
	authorization string

	mu sync.Mutex
	// at is the index of the preferred host, and current the stream to it or nil.
	at      int
	current *stream
	running sync.WaitGroup
}

// attempt implements transport.
func (s *sharedStream) attempt(ctx context.Context, method, path string, body []byte) (r reply, sent bool, err error) {
	current, err := s.open(ctx)
	if err != nil {
		return reply{}, false, err
	}
	r, err = current.call(ctx, method, path, body)
	if errors.Is(err, errClosed) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.current == current {
			s.current, s.at = nil, (s.at+1)%len(s.hosts)
		}
		return reply{}, true, err
	}
	// The entry around the body has members called id and status, too.
	if inner, found := after(r.body, "body"); found {
		r.body = inner
	}
	return r, false, err
}

// close implements transport. The stream remains open for the other clients.
func (s *sharedStream) close() {}

// open returns the current stream, or opens one.
func (s *sharedStream) open(ctx context.Context) (*stream, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		return s.current, nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, "ws://"+s.hosts[s.at]+"/v1/stream", &websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {s.authorization}}})
	if err != nil {
		s.at = (s.at + 1) % len(s.hosts)
		return nil, err
	}
	conn.SetReadLimit(maxMessageBytes)
	s.current = &stream{conn: conn, notEmpty: make(chan struct{}, 1), done: make(chan struct{}), pending: make(map[uint64]chan reply)}
	s.running.Go(s.current.read)
	s.running.Go(s.current.write)
	return s.current, nil
}

func (s *sharedStream) shutdown() {
	s.mu.Lock()
	current := s.current
	s.mu.Unlock()
	if current != nil {
		current.close()
	}
	s.running.Wait()
}

// stream is one WebSocket connection. Requests that are made while a message is being written go
// out together in the next message.
type stream struct {
	conn *websocket.Conn
	// notEmpty signals that out has requests.
	notEmpty chan struct{}
	done     chan struct{}

	mu     sync.Mutex
	out    []byte
	lastID uint64
	// pending has a channel for each request without a final answer; nil after close.
	pending map[uint64]chan reply
}

// close ends the stream and all its calls.
func (s *stream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending == nil {
		return
	}
	close(s.done)
	_ = s.conn.CloseNow()
	for _, answer := range s.pending {
		close(answer)
	}
	s.pending = nil
}

// call sends a request and waits for its final answer.
func (s *stream) call(ctx context.Context, method, path string, body []byte) (reply, error) {
	answer := make(chan reply, 1)
	id := s.send(answer, method, path, body)
	if id == 0 {
		return reply{}, errClosed
	}
	select {
	case r, ok := <-answer:
		if !ok {
			return reply{}, errClosed
		}
		return r, nil
	case <-ctx.Done():
		s.mu.Lock()
		delete(s.pending, id)
		s.mu.Unlock()
		return reply{}, ctx.Err()
	}
}

// send adds a request to the next message and returns its id, or zero if the stream is closed.
func (s *stream) send(answer chan reply, method, path string, body []byte) (id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending == nil {
		return 0
	}
	s.lastID++
	s.pending[s.lastID] = answer
	separator := byte(',')
	if len(s.out) == 0 {
		separator = '['
		select {
		case s.notEmpty <- struct{}{}:
		default:
		}
	}
	s.out = strconv.AppendUint(append(append(s.out, separator), `{"id":`...), s.lastID, 10)
	if method != http.MethodPost {
		s.out = appendText(append(s.out, `,"method":`...), method)
	}
	s.out = appendText(append(s.out, `,"path":`...), path)
	if len(body) > 0 {
		s.out = append(append(s.out, `,"body":`...), body...)
	}
	s.out = append(s.out, '}')
	return s.lastID
}

func (s *stream) write() {
	defer s.close()
	var message []byte
	for {
		select {
		case <-s.notEmpty:
		case <-s.done:
			return
		}
		// Let runnable clients enqueue their next request, so that it joins this message.
		runtime.Gosched()
		s.mu.Lock()
		message, s.out = s.out, message[:0]
		s.mu.Unlock()
		if len(message) == 0 {
			continue
		}
		if s.conn.Write(context.Background(), websocket.MessageText, append(message, ']')) != nil {
			return
		}
	}
}

func (s *stream) read() {
	defer s.close()
	var message bytes.Buffer
	for {
		_, reader, err := s.conn.Reader(context.Background())
		if err != nil {
			return
		}
		message.Reset()
		if _, err := message.ReadFrom(reader); err != nil {
			return
		}
		s.deliver(message.Bytes())
	}
}

// deliver passes the answers of a message to their calls.
func (s *stream) deliver(message []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		id, status, answer, rest, ok := nextAnswer(message)
		if !ok {
			return
		}
		message = rest
		// A queued request gets another answer with the same id.
		if call := s.pending[id]; call != nil && status != http.StatusAccepted {
			delete(s.pending, id)
			call <- reply{status, bytes.Clone(answer)}
		}
	}
}

// nextAnswer cuts the first answer off a message. It searches for {"id": instead of parsing JSON,
// which works because the load generator's own names do not contain it.
func nextAnswer(message []byte) (id uint64, status int, answer, rest []byte, ok bool) {
	head := []byte(`{"id":`)
	for {
		at := bytes.Index(message, head)
		if at < 0 {
			return 0, 0, nil, nil, false
		}
		message = message[at:]
		if len(message) == len(head) || message[len(head)] != '"' { // the id of a leader is a string
			break
		}
		message = message[len(head):]
	}
	end := len(message)
	if next := bytes.Index(message[1:], []byte(`},{"id":`)); next >= 0 {
		end = next + 2
	}
	answer = message[:end]
	return numberOf(answer, "id"), int(numberOf(answer, "status")), answer, message[end:], true
}
