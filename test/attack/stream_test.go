package attack

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/coder/websocket"

	"lockd/api"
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
	proof *proof
	// ctx ends with the attack or the connection.
	ctx     context.Context
	conn    *websocket.Conn
	message message
	// inFlight has an element for each request without an answer.
	inFlight chan struct{}

	mu sync.Mutex
	// first counts the first responses since send last returned, and final all responses that
	// followed a 202.
	first, final tally
	// unavailable holds the ids of the requests that got a 503, which first does not count.
	unavailable []uint64
}

// dialStream opens a stream. It returns nil if the node refuses.
func (a *attacker) dialStream(node int) *websocket.Conn {
	options := &websocket.DialOptions{HTTPClient: a.http, HTTPHeader: http.Header{api.HeaderClientID: {attackerID}}}
	conn, _, err := websocket.Dial(a.ctx, a.nodes[node].URL+"/v1/stream", options)
	if err != nil {
		return nil
	}
	conn.SetReadLimit(-1)
	context.AfterFunc(a.ctx, func() { _ = conn.CloseNow() })
	return conn
}

// stream opens a stream. If the node refuses, the stream sends nothing.
func (a *attacker) stream(node int) *stream {
	s := &stream{
		proof: a.proof, conn: a.dialStream(node), inFlight: make(chan struct{}, maxInFlight),
		first: tally{}, final: tally{},
	}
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

// response is an entry of a node's message.
type response struct {
	ID     uint64
	Status int
	Body   struct{ Code string }
}

func (s *stream) read() {
	waiting := make(map[uint64]bool)
	for {
		_, text, err := s.conn.Read(s.ctx)
		if websocket.CloseStatus(err) == websocket.StatusMessageTooBig {
			panic("this attack is blind: " + err.Error())
		}
		if err != nil {
			return
		}
		var entries []response
		if err := json.Unmarshal(text, &entries, json.MatchCaseInsensitiveNames(true)); err != nil {
			panic(errors.Join(errors.New("a node sent a message that is not JSON"), err))
		}
		for _, r := range entries {
			if r.ID == 0 {
				continue
			}
			isFinal := waiting[r.ID]
			s.count(r, isFinal)
			if isFinal {
				delete(waiting, r.ID)
				continue
			}
			if r.Status == http.StatusAccepted {
				waiting[r.ID] = true
			}
			<-s.inFlight
		}
	}
}

func (s *stream) count(r response, isFinal bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case isFinal:
		s.final[outcomeOf(r.Status, r.Body.Code)]++
	case r.Status == http.StatusServiceUnavailable:
		s.unavailable = append(s.unavailable, r.ID)
	default:
		s.first[outcomeOf(r.Status, r.Body.Code)]++
	}
}

// awaitFinal checks that n requests that waited on the streams get a final response with an outcome.
func (a *attacker) awaitFinal(n int, want outcome, streams ...*stream) {
	a.await(fmt.Sprintf("waiting requests that got %s", want), n, func() (sum int) {
		for _, s := range streams {
			s.mu.Lock()
			sum += s.final[want]
			s.mu.Unlock()
		}
		return sum
	})
}

// must sends n requests, and checks that the first response to each has the outcome want.
func (s *stream) must(want outcome, n int, request func(i int) request) {
	s.expect(tally{want: n}, n, request)
}

// expect sends n requests, and checks that their first responses include at least those in want.
func (s *stream) expect(want tally, n int, request func(i int) request) {
	s.proof.expect(fmt.Sprintf("%d requests to %.40s", n, request(0).path), s.send(n, request), want)
}

// send sends n requests in as few messages as possible, and returns their first responses. Like any
// client, it sends those again that find the node unavailable, as during an election.
func (s *stream) send(n int, request func(i int) request) tally {
	pending := make([]int, n)
	for i := range pending {
		pending[i] = i
	}
	got := tally{}
	for {
		firstID := s.message.lastID + 1
		s.sendOnce(pending, request)
		s.mu.Lock()
		got.add(s.first)
		unavailable := s.unavailable
		s.first, s.unavailable = tally{}, nil
		s.mu.Unlock()
		if len(unavailable) == 0 || s.ctx.Err() != nil {
			return got
		}
		slices.Sort(unavailable)
		var again []int
		for _, id := range unavailable {
			again = append(again, pending[id-firstID])
		}
		pending = again
		wait(s.ctx, retryPause)
	}
}

// sendOnce sends the requests with the given numbers, and waits for their first responses.
func (s *stream) sendOnce(numbers []int, request func(i int) request) {
	for _, i := range numbers {
		select {
		case s.inFlight <- struct{}{}:
		default:
			s.flush()
			select {
			case s.inFlight <- struct{}{}:
			case <-s.ctx.Done():
				return
			}
		}
		s.message.add(request(i))
		if s.message.Len() > maxMessageBytes {
			s.flush()
		}
	}
	s.flush()
	s.drain()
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
