package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

// eventHandler serves the event streams of one node.
type eventHandler struct {
	*Server
	texts eventTexts
}

// serveEvents streams the changes of the lock table as Server-Sent Events (WHATWG HTML,
// section 9.2), from now on or after Last-Event-ID.
func (h *eventHandler) serveEvents(x *exchange, r *request) *api.Problem {
	filter := eventFilter{caller: x.who.Caller, prefix: r.nameParam("prefix"), kinds: r.eventKinds()}
	after := r.lastEventID(x.r.Header.Get("Last-Event-Id"))
	if r.problem == nil {
		r.problem = h.auth.check(x, filter.check)
	}
	if r.problem != nil {
		return r.problem
	}
	permit, p := h.limits.EventStreams.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		return p
	}
	defer permit.Release()
	subscription, err := h.config.Node.Events().Subscribe(after)
	switch {
	case errors.Is(err, cluster.ErrTooOld):
		return eventsGone()
	case err != nil:
		return operation.NodeProblem(err, nil)
	}
	h.metrics.eventStreams.Inc()
	defer h.metrics.eventStreams.Dec()
	x.w.Header().Set("Content-Type", api.ContentEvents)
	x.w.Header().Set("X-Accel-Buffering", "no") // or nginx holds events back until its buffer is full
	x.begin(http.StatusOK, 0)
	if x.r.Method == http.MethodHead {
		return nil
	}
	events := &eventStream{handler: h, x: x, filter: filter}
	events.run(subscription)
	return nil
}

// eventKinds reads the parameter kind, which may be repeated or list kinds with commas.
func (r *request) eventKinds() []api.EventKind {
	var kinds []api.EventKind
	for _, list := range r.params["kind"] {
		for kind := range strings.SplitSeq(list, ",") {
			if !slices.Contains(api.EventKinds, api.EventKind(kind)) {
				r.refuseField("kind", fmt.Sprintf("is not a kind of event; send some of %s", api.EventKinds))
			}
			kinds = append(kinds, api.EventKind(kind))
		}
	}
	return kinds
}

// lastEventID reads the header Last-Event-ID. An empty one means from now on.
func (r *request) lastEventID(text string) cluster.EventID {
	if text == "" {
		return cluster.EventID{}
	}
	index, position, found := strings.Cut(text, "-")
	i, err := strconv.ParseUint(index, 10, 64)
	p, positionErr := strconv.ParseUint(position, 10, 32)
	switch {
	case !found || err != nil || positionErr != nil:
		r.refuseField("Last-Event-ID",
			`is not the id of an event; send one such as "1234-0", or leave it out to start now`)
	case i == 0: // no event has this index; to Subscribe it would mean from now on
		r.refuse(eventsGone())
	}
	return cluster.EventID{Index: i, Position: uint32(p)}
}

// eventFilter says which events a stream wants. Empty fields want all.
type eventFilter struct {
	caller gate.Caller
	prefix string
	kinds  []api.EventKind
}

// check returns the problem of a caller who may read no name with the prefix.
func (f *eventFilter) check(users *access.Registry) *api.Problem {
	if p := problem.CheckCaller(users, f.caller); p != nil {
		return p
	}
	for _, kind := range []gate.Kind{gate.Key, gate.Reference} {
		next, found := users.RulesOf(f.caller.User).NextReadable(gate.Name{Kind: kind, Text: f.prefix})
		if found && strings.HasPrefix(next.Text, f.prefix) {
			return nil
		}
	}
	return problem.Forbidden(f.caller.User, access.Read, gate.Name{Kind: gate.Reference, Text: f.prefix + "*"})
}

// sees reports whether the caller may learn of an event. An event of another user's session has no
// name, and so needs a rule for all names.
func (f *eventFilter) sees(users *access.Registry, e *gate.Event) bool {
	isOwn := e.User == f.caller.User || e.Kind == gate.EventLeader
	about := gate.Want{Name: e.Name, Scope: max(e.Scope, e.FormerScope)}
	return users.Accepts(f.caller) && (isOwn && e.Name.Kind == 0 || users.Sees(f.caller.User, about))
}

func (f *eventFilter) wants(e *gate.Event) bool {
	if len(f.kinds) > 0 && !slices.Contains(f.kinds, api.EventKind(e.Kind.String())) {
		return false
	}
	return f.prefix == "" || e.Name.Kind != 0 && strings.HasPrefix(e.Name.Text, f.prefix)
}

// eventStream is one open stream of events. Only the handler's goroutine uses it.
type eventStream struct {
	handler *eventHandler
	x       *exchange
	filter  eventFilter
	// seen is the last event that the filter has seen, and sent the last id sent.
	seen, sent cluster.EventID
	// wrote is the time of the last write. Events that the filter drops must not put off a heartbeat.
	wrote time.Time
}

// run copies events until the client leaves, the node drains, or the client is too slow or loses
// its right.
func (s *eventStream) run(subscription *cluster.Subscription) {
	ctx, cancel := context.WithCancelCause(s.x.r.Context())
	defer cancel(nil)
	defer context.AfterFunc(s.handler.draining, func() { cancel(nil) })()
	auth := s.handler.auth
	allowed := func(users *access.Registry) *api.Problem {
		return cmp.Or(s.filter.check(users), auth.checkTicket(users, s.x.ticket))
	}
	defer auth.watchAccess(s.filter.caller, allowed, func(p *api.Problem) { cancel(p) })()
	for more := s.write([]byte(": lockd\n\n")); more && ctx.Err() == nil; {
		more = s.next(ctx, subscription)
	}
	if p, revoked := errors.AsType[*api.Problem](context.Cause(ctx)); revoked {
		s.x.logDenial(operation.Refusal(p))
		s.sendDropped(p)
	}
}

// next waits for events, or until a heartbeat is due. It reports whether the stream goes on.
func (s *eventStream) next(ctx context.Context, subscription *cluster.Subscription) bool {
	waiting, cancel := context.WithDeadline(ctx, s.wrote.Add(s.handler.config.Heartbeat))
	events, err := subscription.Next(waiting)
	cancel()
	switch {
	case err == nil:
		if !s.sendEvents(events) || time.Since(s.wrote) > s.handler.config.Heartbeat && !s.sendHeartbeat() {
			return false
		}
		if len(events) < cluster.MaxEventsRead {
			// The events of the meantime go together. Otherwise each event would wake all streams.
			chans.Sleep(ctx, eventPause)
		}
		return true
	case ctx.Err() != nil, s.handler.checkContested(s.x) != nil:
		return false
	case errors.Is(err, context.DeadlineExceeded):
		return s.sendHeartbeat()
	case errors.Is(err, cluster.ErrTooOld):
		s.handler.metrics.dropped.Inc()
		s.sendDropped(api.NewProblem(api.CodeTooOld, "this reader was too slow and events are gone from this node; "+
			"read the state again and start a stream without Last-Event-ID"))
	}
	return false
}

func (s *eventStream) sendEvents(events []cluster.Event) bool {
	var message bytes.Buffer
	users := s.handler.config.Node.Users()
	for i := range events {
		e := &events[i]
		s.seen = e.ID
		if s.filter.wants(&e.Event) && s.filter.sees(users, &e.Event) {
			s.sent = e.ID
			message.Write(s.handler.texts.of(e))
		}
	}
	return message.Len() == 0 || s.write(message.Bytes())
}

// eventTexts has recent events as streams send them, so that a hundred streams do not encode
// each event a hundred times.
type eventTexts struct {
	mu    sync.Mutex
	texts map[cluster.EventID][]byte
}

func (t *eventTexts) of(e *cluster.Event) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := t.texts[e.ID]
	if text == nil {
		data := operation.Marshal(readmodel.Event(&e.Event))
		text = fmt.Appendf(nil, "id: %s\nevent: %s\ndata: %s\n\n", eventID(e.ID), e.Kind, data)
		if t.texts == nil || len(t.texts) == eventTextsKept {
			t.texts = make(map[cluster.EventID][]byte)
		}
		t.texts[e.ID] = text
	}
	return text
}

// sendHeartbeat sends a comment. It also sends the id of the last event seen, so that a
// client without matching events can still resume.
func (s *eventStream) sendHeartbeat() bool {
	message := ": heartbeat\n\n"
	if s.seen != s.sent {
		s.sent = s.seen
		message = "id: " + eventID(s.sent) + "\n" + message
	}
	return s.write([]byte(message))
}

// sendDropped tells the client why its stream ends.
func (s *eventStream) sendDropped(p *api.Problem) {
	s.write(fmt.Appendf(nil, "event: %s\ndata: %s\n\n", api.EventDropped, operation.Marshal(p)))
}

// write sends b at once. It returns false if the client is gone or too slow.
func (s *eventStream) write(b []byte) bool {
	s.wrote = time.Now()
	s.x.limitWrite(eventWriteTimeout)
	_, err := s.x.w.Write(b)
	return err == nil && http.NewResponseController(s.x.w).Flush() == nil
}

func eventID(id cluster.EventID) string { return fmt.Sprintf("%d-%d", id.Index, id.Position) }
