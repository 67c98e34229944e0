package attack

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/coder/websocket"
	"github.com/go-json-experiment/json"
)

// request is one request of a stream.
type request struct{ method, path, body string }

// post returns a POST request. Its body is a format.
func post(path, body string, args ...any) request {
	return request{http.MethodPost, path, fmt.Sprintf(body, args...)}
}

func get(path string) request { return request{method: http.MethodGet, path: path} }

// message writes requests as entries of a message, with ids from 1 up.
type message struct {
	strings.Builder
	lastID uint64
}

func (m *message) add(r request) {
	separator := ","
	if m.Len() == 0 {
		separator = "["
	}
	m.lastID++
	fmt.Fprintf(m, `%s{"id":%d,"method":%q,"path":%q`, separator, m.lastID, r.method, r.path)
	if r.body != "" {
		m.WriteString(`,"body":` + r.body)
	}
	m.WriteByte('}')
}

// stream is an attacker's stream (docs/STREAM.md) that reads all answers. Only one goroutine may
// send.
type stream struct {
	// ctx ends with the attack or the connection.
	ctx     context.Context
	conn    *websocket.Conn
	message message
	// inFlight has an element for each request without an answer.
	inFlight chan struct{}
	// accepted counts the first answers with a status below 300.
	accepted atomic.Int64
}

// dialStream opens a stream. It returns nil if the node refuses.
func (a *attacker) dialStream(node int) *websocket.Conn {
	conn, _, err := websocket.Dial(a.ctx, a.nodes[node].URL+"/v1/stream", &websocket.DialOptions{HTTPClient: a.http})
	if err != nil {
		return nil
	}
	conn.SetReadLimit(-1)
	context.AfterFunc(a.ctx, func() { _ = conn.CloseNow() })
	return conn
}

// stream opens a stream. If the node refuses, the stream sends nothing.
func (a *attacker) stream(node int) *stream {
	s := &stream{conn: a.dialStream(node), inFlight: make(chan struct{}, maxInFlight)}
	var cancel context.CancelFunc
	s.ctx, cancel = context.WithCancel(a.ctx)
	if s.conn == nil {
		cancel()
		return s
	}
	a.running.Go(func() {
		defer cancel()
		s.read()
	})
	return s
}

func (s *stream) read() {
	type answer struct {
		ID     uint64
		Status int
	}
	queued := make(map[uint64]bool)
	for {
		_, text, err := s.conn.Read(s.ctx)
		if websocket.CloseStatus(err) == websocket.StatusMessageTooBig {
			panic("this attack is blind: " + err.Error())
		}
		if err != nil {
			return
		}
		var answers []answer
		if err := json.Unmarshal(text, &answers, json.MatchCaseInsensitiveNames(true)); err != nil {
			panic(errors.Join(errors.New("a node sent a message that is not JSON"), err))
		}
		for _, x := range answers {
			switch {
			case x.ID == 0:
				continue
			case queued[x.ID]:
				delete(queued, x.ID)
				continue
			case x.Status == http.StatusAccepted:
				queued[x.ID] = true
			}
			if x.Status < http.StatusMultipleChoices {
				s.accepted.Add(1)
			}
			<-s.inFlight
		}
	}
}

// send sends n requests in as few messages as possible, and waits for their first answers. It
// returns how many were accepted.
func (s *stream) send(n int, request func(i int) request) (accepted int) {
	before := s.accepted.Load()
	for i := range n {
		select {
		case s.inFlight <- struct{}{}:
		default:
			s.flush()
			select {
			case s.inFlight <- struct{}{}:
			case <-s.ctx.Done():
				return int(s.accepted.Load() - before)
			}
		}
		s.message.add(request(i))
		if s.message.Len() > maxMessageBytes {
			s.flush()
		}
	}
	s.flush()
	s.drain()
	return int(s.accepted.Load() - before)
}

// flush sends the requests that were added to the message.
func (s *stream) flush() {
	if s.conn != nil && s.message.Len() > 0 {
		// An error means that the node has ended the stream.
		_ = s.conn.Write(s.ctx, websocket.MessageText, []byte(s.message.String()+"]"))
		s.message.Reset()
	}
}

// drain waits until all requests have an answer.
func (s *stream) drain() {
	for taken := range cap(s.inFlight) {
		select {
		case s.inFlight <- struct{}{}:
		case <-s.ctx.Done():
			return
		}
		if taken == cap(s.inFlight)-1 {
			for range cap(s.inFlight) {
				<-s.inFlight
			}
		}
	}
}
