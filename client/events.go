package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
)

// Event is one change of the lock table.
type Event struct {
	// ID identifies the event. EventFilter.After resumes after it.
	ID string
	api.Event
}

// EventFilter selects events.
type EventFilter struct {
	// Prefix selects the events whose key or reference starts with it.
	Prefix string
	// Kinds selects the events of these kinds; nil selects all.
	Kinds []api.EventKind
	// After resumes after the event with this ID; "" starts with the next event.
	After string
}

// Events yields the changes of the lock table in order, each once, until ctx is done or the
// loop is left. It changes to another node when one fails. If it must stop, it yields an
// error as the last value: the one of ctx, ErrTooOld if it has missed events that no node
// has any more, or another refusal.
func (c *Client) Events(ctx context.Context, f EventFilter) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		ctx, stop := merge(ctx, c.ctx)
		defer stop()
		defer c.noteConnected()
		s := &subscription{c: c, filter: f, yield: yield}
		for {
			err := s.connect(ctx)
			if errors.Is(err, errLoopLeft) {
				return
			}
			if err == nil && ctx.Err() != nil {
				err = ended(ctx)
			}
			if err != nil {
				yield(Event{}, err)
				return
			}
		}
	}
}

// subscription is one loop over Events. filter.After moves with the events.
type subscription struct {
	c      *Client
	filter EventFilter
	yield  func(Event, error) bool
	// onConnect is called when a node has accepted the subscription. It may be nil.
	onConnect func()
	// connected says that a node has accepted the subscription before.
	connected bool
	// failed has what was wrong with each node since the last connection.
	failed nodeErrors
}

var (
	errLoopLeft  = errors.New("the caller has left the loop")
	errDropped   = errors.New("the server has dropped the subscription")
	errBadEvent  = errors.New("unreadable event")
	errNoFirstID = fmt.Errorf("client: the event stream broke before its first event: %w", ErrTooOld)
)

// connect subscribes at one node and yields its events. It returns nil if the caller should
// connect again.
func (s *subscription) connect(ctx context.Context) error {
	if s.connected && s.filter.After == "" {
		return errNoFirstID
	}
	next, pause := s.c.nodes.pick(nil)
	if err := sleep(ctx, pause); err != nil {
		return err
	}
	at := s.c.aliveNode(ctx, next, new(call), &s.failed)
	if at == nil {
		return s.givenUp(ctx)
	}
	connection, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(requestTimeout, cancel)
	defer silence.Stop()
	r := &call{Request: wire.Request{Method: http.MethodGet, Path: "/v1/events" + s.filter.query(), LastEventID: s.filter.After}}
	response, body, err := s.c.wire.Open(connection, at.route, &r.Request)
	if err == nil {
		defer body.Close()
		if !isEventStream(response) {
			response.Body, err = io.ReadAll(io.LimitReader(body, maxEventBytes))
		}
	}
	if err != nil && ctx.Err() != nil {
		return ended(ctx)
	}
	if err != nil || !isEventStream(response) {
		return s.handleRefusal(ctx, at, s.c.judge(r, at, response, err))
	}
	s.connected, s.failed = true, nil
	s.c.nodes.answered(at, response.Leader)
	if s.onConnect != nil {
		s.onConnect()
	}
	err = s.yieldAll(body, silence)
	switch {
	case errors.Is(err, errLoopLeft), errors.Is(err, errBadEvent):
		return err
	case !errors.Is(err, errDropped) && ctx.Err() == nil:
		s.c.nodes.failed(at, 0)
	}
	return nil
}

func isEventStream(response *wire.Response) bool {
	return response.Node != "" && response.Status == http.StatusOK
}

// handleRefusal returns nil if the caller should connect again.
func (s *subscription) handleRefusal(ctx context.Context, at *node, o outcome) error {
	switch {
	case o.overloaded:
		return sleep(ctx, max(minBackoff, o.retryAfter))
	case errors.Is(o.err, ErrTooOld):
		// A node that was restarted has fewer events than the others.
		o.permanent = true
		s.c.nodes.failed(at, 0)
	case o.final:
		return o.err
	}
	s.failed.add(at, o)
	return s.givenUp(ctx)
}

// givenUp returns an error if no node has the events, or ctx is done.
func (s *subscription) givenUp(ctx context.Context) error {
	if err := s.c.givenUp(ctx, s.failed); err != nil {
		return &unansweredError{cause: err, nodes: s.failed}
	}
	return nil
}

func (f *EventFilter) query() string {
	q := make(url.Values)
	if f.Prefix != "" {
		q.Set("prefix", f.Prefix)
	}
	for _, kind := range f.Kinds {
		q.Add("kind", string(kind))
	}
	if len(q) == 0 {
		return ""
	}
	return "?" + q.Encode()
}

// yieldAll yields the events of one connection until it ends, and returns why it ended. The
// timer closes the connection when the server is silent for eventSilence.
func (s *subscription) yieldAll(body io.Reader, silence *time.Timer) error {
	lines := bufio.NewScanner(body)
	lines.Buffer(make([]byte, 0, 4<<10), maxEventBytes)
	m := sseMessage{id: s.filter.After}
	for silence.Reset(eventSilence); lines.Scan(); silence.Reset(eventSilence) {
		silence.Stop() // the loop body may take any time
		if len(lines.Bytes()) > 0 {
			m.add(lines.Bytes())
			continue
		}
		e, err := m.event()
		if err != nil {
			return err
		}
		s.filter.After = m.id
		if len(m.data) > 0 && !s.yield(e, nil) {
			return errLoopLeft
		}
		m = sseMessage{id: m.id}
	}
	if err := lines.Err(); err != nil {
		return err
	}
	return io.EOF
}

// sseMessage is one message of Server-Sent Events (WHATWG HTML, section 9.2). A heartbeat
// has an id and no data.
type sseMessage struct {
	id, kind string
	data     []byte
}

// add reads one line, which is not empty.
func (m *sseMessage) add(line []byte) {
	field, value, _ := bytes.Cut(line, []byte(":"))
	value = bytes.TrimPrefix(value, []byte(" "))
	switch string(field) {
	case "id":
		m.id = string(value)
	case "event":
		m.kind = string(value)
	case "data":
		m.data = append(m.data, value...)
	}
}

func (m *sseMessage) event() (Event, error) {
	if m.kind == api.EventDropped {
		return Event{}, errDropped
	}
	e := Event{ID: m.id}
	if len(m.data) > 0 {
		if err := api.Unmarshal(m.data, &e.Event); err != nil {
			return e, fmt.Errorf("client: %w %s: %w", errBadEvent, m.id, err)
		}
	}
	return e, nil
}
