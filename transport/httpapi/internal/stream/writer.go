package stream

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/transport/httpapi/internal/operation"
)

// write writes messages until the stream closes.
func (s *stream) write() {
	defer s.recover()
	m := messageWriter{buf: new(bytes.Buffer)}
	m.begin()
	m.add(entry{StreamMessage: api.StreamMessage{Hello: &api.StreamHello{
		Node: s.config.NodeName, MaxInFlight: api.MaxStreamInFlight,
		MaxWaiting: api.MaxStreamWaiting, MaxMessageBytes: api.MaxStreamBytes,
	}}})
	if !s.send(&m) {
		return
	}
	for range s.wake {
		s.mu.Lock()
		batch, closing := s.unsent, s.closing
		s.unsent = nil
		s.mu.Unlock()
		if !s.sendAll(batch) {
			return
		}
		if closing != nil {
			if closing.code != 0 {
				// An error means that the client is gone.
				_ = s.conn.Close(closing.code, closing.reason)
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
func (s *stream) sendAll(batch []outgoing) bool {
	s.writing <- struct{}{}
	defer func() { <-s.writing }()
	s.mu.Lock()
	responses := len(batch) + len(s.unsent) + s.inFlight
	s.mu.Unlock()
	defer s.client.ChargeResponses(responses * responseBytes).Release()
	m := &messageWriter{buf: s.buffers.get(len(batch)*responseBytes > smallMessageBytes)}
	defer s.buffers.put(m.buf)
	m.begin()
	if leader := s.config.Leader(); leader != nil && leader.Term != s.leaderTerm {
		s.leaderTerm = leader.Term
		m.add(entry{StreamMessage: api.StreamMessage{Leader: leader}})
	}
	for {
		s.config.Limits.InTurn(s.client, func() {
			for len(batch) > 0 && m.encoder.OutputOffset() < maxMessageBytes {
				m.add(s.entry(&batch[0]))
				batch = batch[1:]
			}
		})
		if m.entries > 0 && !s.send(m) {
			return false
		}
		if len(batch) == 0 {
			return true
		}
		m.begin()
	}
}

func (s *stream) entry(o *outgoing) entry {
	if o.lost != nil {
		return entry{StreamMessage: api.StreamMessage{Lost: o.lost}}
	}
	q, a := o.request, o.response
	if o.reply != nil {
		a = s.config.Executor.Result(&q.op, o.reply)
	}
	e := entry{Body: a.Body}
	e.ID, e.Status, e.Index = q.id, a.Status, s.config.Index.AtLeast(a.Index)
	switch a.Status {
	case http.StatusAccepted: // another response follows
		return e
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		e.RetryAfterMS = operation.RetryAfter.Milliseconds()
	}
	if a.StalenessMS != nil {
		e.StalenessMS = *a.StalenessMS
	}
	s.config.Answered(s.client, q.route, a, time.Since(q.begun))
	return e
}

// send writes one message. It returns false if the client is gone or has not taken the message
// in time; the connection is cut then.
func (s *stream) send(m *messageWriter) bool {
	m.must(m.encoder.WriteToken(jsontext.EndArray))
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	defer s.client.ChargeResponses(m.buf.Cap()).Release()
	if s.conn.Write(ctx, websocket.MessageText, m.buf.Bytes()) != nil {
		s.close(0, "")
		s.conn.CloseNow() // megabytes of requests may have arrived, which the reader must not begin
		return false
	}
	return true
}
