package wire

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"lockd/internal/patience"
)

// A node answers the probes at once, without its disk or another node. They take the same route as
// the commands, because a proxy may answer pings or pass /livez and still deliver nothing else.
const (
	httpProbePath   = "/v1/leader"
	streamProbePath = "/v1/runs?run_id=probe&consistency=stale"
)

// route is one way to a node: HTTP or a stream. All commands on it share its probes.
type route struct {
	probe func(context.Context) (*Response, error)

	mu sync.Mutex
	// asked is when the last probe was sent, and heard when the node last answered one.
	asked, heard time.Time
	// knowsLeader says that the last answer named a leader. A stream also names a former one.
	knowsLeader bool
}

// httpRoute returns the route to the node by HTTP.
func (t *Transport) httpRoute(node string) *route {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.routes[node] == nil {
		t.routes[node] = &route{probe: func(ctx context.Context) (*Response, error) {
			return t.doHTTP(ctx, node, &Request{Method: http.MethodGet, Path: httpProbePath})
		}}
	}
	return t.routes[node]
}

// look returns what the last probe of the route has found, and starts the next one if it is due.
func (t *Transport) look(r *route) (heard time.Time, knowsLeader bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.asked) >= probePause {
		r.asked = time.Now()
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.ctx.Err() == nil {
			t.background.Go(func() { r.sendProbe(t.ctx) })
		}
	}
	return r.heard, r.knowsLeader
}

func (r *route) sendProbe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if response, err := r.probe(ctx); err == nil && response.Node != "" {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.heard, r.knowsLeader = time.Now(), response.Leader != ""
	}
}

// watch gives up a command when its node has stopped answering probes.
type watch struct {
	t    *Transport
	node string
	// stream is nil if the command goes by HTTP.
	stream *stream
	// due is the end of the command's poll. The node's silence counts from quietFrom at the earliest.
	due, quietFrom time.Time
	// silence is Request.Silence.
	silence time.Duration
	ctx     context.Context
	cancel  context.CancelCauseFunc
}

// watch returns a context for sending r, over s unless that is nil. Its cause is
// context.DeadlineExceeded once the command is given up. The caller must call stop.
func (t *Transport) watch(ctx context.Context, node string, s *stream, r *Request) (_ context.Context, stop func()) {
	w := &watch{t: t, node: node, stream: s, due: time.Now().Add(r.Poll), silence: r.Silence}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	first := silenceTimeout
	w.quietFrom = time.Now()
	if s != nil { // during the poll, the stream's heartbeat notices a silent node
		w.quietFrom = w.due
		if patience.From(ctx) == nil { // otherwise the caller's timeout may be over before the poll
			first += r.Poll
		}
	}
	timer := time.AfterFunc(first, w.check)
	return w.ctx, func() {
		timer.Stop()
		w.cancel(nil)
	}
}

// check calls itself again until the command is over.
func (w *watch) check() {
	if w.ctx.Err() != nil {
		return
	}
	own := w.t.httpRoute(w.node)
	if timeout := patience.From(w.ctx); timeout != nil {
		heard, knowsLeader := w.t.look(own)
		if knowsLeader || time.Since(w.due) >= refusalTime {
			timeout.Progress(heard)
		}
	}
	if w.stream != nil {
		own = &w.stream.route
	}
	heard, _ := w.t.look(own)
	left := min(max(time.Until(w.quietFrom), time.Until(heard))+w.silence, time.Until(w.due)+CommandTimeout)
	if left <= 0 {
		w.cancel(context.DeadlineExceeded)
		return
	}
	time.AfterFunc(min(left, heartbeatTick), w.check)
}

// ctxError is ctx.Err, but reports every timeout as context.DeadlineExceeded.
func ctxError(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}
