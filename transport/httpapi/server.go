package httpapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"log"
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/api"
	"lockd/internal/waitgroup"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
	"lockd/transport/httpapi/internal/stream"
)

// Server is the HTTP API of one node. It is an http.Handler and safe for concurrent
// use.
type Server struct {
	config Config
	// A request passes these in this order.
	router   *router
	auth     *authenticator
	limits   *admission.Limits
	executor *operation.Executor

	formerClaims formerClaims

	streams *stream.Server
	metrics *metrics
	voters  *voterHandler
	denials *denialLog
	ids     *requestIDs
	index   operation.HighestIndex
	// draining is done when Drain is called.
	draining context.Context
	drain    context.CancelFunc
	// unnamedWaits counts the calls that wait with a run id which the node has made.
	unnamedWaits waitgroup.Group
}

// New returns a server for config.Node. It registers its metrics with
// config.Registry, so each server needs a registry of its own.
func New(config Config) (*Server, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	metrics, err := newMetrics(config.Registry)
	if err != nil {
		return nil, err
	}
	limits, err := admission.New(admission.Config{
		MaxConnections: config.MaxConnections, LargeConnections: config.LargeConnections,
		Proxies: config.Proxies, PageBytes: readmodel.MaxPageBytes,
		Logger: config.Logger, Registry: config.Registry,
	})
	if err != nil {
		return nil, err
	}
	s := &Server{
		config: config, router: newRouter(), auth: &authenticator{Config: &config, limits: limits}, limits: limits,
		executor: operation.NewExecutor(config.Node, limits, config.Clock), metrics: metrics, ids: newRequestIDs(),
		denials: &denialLog{logger: config.Logger}, voters: &voterHandler{node: config.Node, self: config.ClientURL},
	}
	s.formerClaims = formerClaims{config.Node, config.Logger, &s.denials.users}
	s.draining, s.drain = context.WithCancel(context.Background())
	s.streams = stream.NewServer(stream.Config{
		Node: config.Node, NodeName: config.NodeName, Executor: s.executor, Limits: limits, Index: &s.index,
		Decode: s.decodeStreamRequest, WatchCaller: s.watchStreamCaller,
		Leader:         func() *api.Leader { return leaderOf(config.Node) },
		MessageTimeout: bodyTimeout, Draining: s.draining,
		Logger: config.Logger, Open: metrics.streams, Waiting: metrics.waiting, Answered: s.recordStreamResponse,
	})
	s.router.add(slices.Concat(s.lockRoutes(), s.userRoutes(), s.clusterRoutes()))
	return s, nil
}

// Drain prepares the server for http.Server.Shutdown. Calls that wait for a lock return at
// once, and event streams and streams of requests end. Other requests are served as
// before. Call it before the node shuts down: it waits for drainTimeout at most, until the requests that no caller can
// repeat have left their queues. Drain may be called more than once.
func (s *Server) Drain() {
	s.drain()
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	_ = s.unnamedWaits.Wait(ctx) // the others expire
}

// Close cuts all streams of requests and waits until their goroutines have ended.
// Call it after Shutdown or Close of the http.Server, which does not know these
// connections. Close may be called more than once.
func (s *Server) Close() { s.streams.Close() }

// HTTPServer returns an http.Server with s as its handler and with the limits of the
// API. The caller serves a Listener with it and shuts it down.
func (s *Server) HTTPServer() *http.Server {
	return &http.Server{
		Handler:           s,
		ReadHeaderTimeout: headerTimeout,
		WriteTimeout:      bodyTimeout + writeTimeout, // from the end of the header
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxReadHeaderBytes,
		ConnState:         admission.ConnState,
		ConnContext:       admission.ConnContext,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams:          maxHTTP2Streams,
			MaxReadFrameSize:              maxHTTP2FrameBytes,
			MaxReceiveBufferPerConnection: api.MaxBodyBytes,
			MaxReceiveBufferPerStream:     api.MaxBodyBytes,
			SendPingTimeout:               pingInterval,
			PingTimeout:                   pongTimeout,
			WriteByteTimeout:              writeTimeout,
		},
		ErrorLog: log.New(s.config.Logger.StandardWriter(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
			"", 0),
	}
}

// Listener returns l for the http.Server that HTTPServer returns. It limits the connections of
// clients. Put TLS, if any, around the returned listener.
func (s *Server) Listener(l net.Listener) net.Listener { return s.limits.Listener(l, false) }

// SkipAbandoned is for the GetConfigForClient of that TLS. It spares the node the handshakes of clients that have left.
func SkipAbandoned(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	return admission.SkipAbandoned(hello)
}

// LocalListener is Listener for the Unix socket Config.Socket. Its clients may do what others may
// not, so l must accept connections of this machine's administrators only.
func (s *Server) LocalListener(l net.Listener) net.Listener {
	return s.limits.Listener(l, true)
}

// ConnectionsErr returns an error while the server keeps closing connections that are in use, or refusing new
// sessions for lack of connections. It does not block.
func (s *Server) ConnectionsErr() error { return s.limits.ConnectionsErr() }

// ConnectionMemory estimates how many bytes of the heap the connections of clients occupy. It does not block.
func (s *Server) ConnectionMemory() uint64 { return s.limits.ConnectionMemory() }

// SendAway closes the open streams one by one within the given time, and returns at once. The server still accepts new
// ones. Call it at most once, before Drain.
func (s *Server) SendAway(within time.Duration) { s.streams.SendAway(within) }

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := &exchange{w: w, r: r, begun: time.Now(), metrics: s.metrics, denials: s.denials, index: &s.index}
	x.who = s.limits.ClientOf(r)
	if r.ProtoMajor > 1 {
		x.who.BeginRequest()
	}
	s.setHeaders(x)
	defer s.finish(x)
	if p := s.dispatch(x); p != nil {
		x.refuse(p)
	}
}

// dispatch finds the route of a request and serves it.
func (s *Server) dispatch(x *exchange) *api.Problem {
	w, r := x.w, x.r
	if p := cmp.Or(checkHeader(r), checkHost(r, x.who.Address, s.config.Hosts, s.config.Logger)); p != nil {
		return p
	}
	if r.ContentLength != 0 {
		// This also limits how long net/http reads what a handler has left of the body. It
		// does not cut a long wait, because net/http lifts the deadline at the end of a body.
		// Only a test's recorder has no deadlines.
		_ = http.NewResponseController(w).SetReadDeadline(x.begun.Add(bodyTimeout))
	}
	route, arg, allowed := s.router.find(r.Method, r.URL.EscapedPath())
	switch {
	case route != nil:
		x.route = route.pattern
		if p := s.checkContested(x); p != nil {
			return p
		}
		return s.serve(x, route, arg)
	case len(allowed) > 0:
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		return wrongMethod(r.URL.Path, allowed)
	}
	return unknownPath(r.URL.Path)
}

// serve answers a request for a known path.
func (s *Server) serve(x *exchange, route *route, arg string) *api.Problem {
	if x.r.Method != http.MethodGet && x.r.Method != http.MethodHead && !sameOrigin(x.r) {
		return api.NewProblem(api.CodeForbidden,
			"a web page of another origin may not change locks; send the request from your own server")
	}
	if p := s.auth.admit(x, route.need); p != nil {
		return p
	}
	if p := x.readClientID(); p != nil {
		return p
	}
	permit, p := s.limitOf(route).Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		return p
	}
	x.permit = permit
	defer x.releasePermit()
	r := s.newRequest(route, arg, &x.who, programOf(x.r))
	r.readParams(x.r.URL.RawQuery, route.params)
	if method, _ := route.split(); r.problem == nil && method == http.MethodPost {
		r.body, r.problem = x.readBody()
	}
	if r.problem == nil && route.serve != nil {
		return route.serve(x, r)
	}
	var op operation.Operation
	if r.problem == nil {
		s.limits.InTurn(&x.who, func() { op = route.decode(r) })
	}
	if r.problem != nil {
		return r.problem
	}
	if op.Command != nil {
		return s.command(x, &op)
	}
	response, _ := s.executor.Answer(x.r.Context(), &op)
	return x.send(response)
}

// limitOf returns the limit in which a request counts while it is being answered.
func (s *Server) limitOf(route *route) *admission.Limit {
	switch route.pattern {
	case "GET /v1/stream":
		return s.limits.Streams
	case "POST /v1/sessions/keepalive", "POST /v1/sessions/{id}/keepalive":
		return s.limits.UrgentRequests
	}
	return s.limits.Requests
}

// command carries out a command. It responds at once, unless the request is queued.
func (s *Server) command(x *exchange, op *operation.Operation) *api.Problem {
	s.limitUnnamedWait(op)
	permit, p := s.limits.Renewals.Acquire(x.r.Context(), &x.who, op.Renewals())
	if p != nil {
		return p
	}
	defer permit.Release()
	reply, p := s.executor.Do(x.r.Context(), op)
	if p != nil {
		return p
	}
	if reply.Late == nil {
		return x.send(s.executor.Result(op, reply))
	}
	defer reply.Close()
	if x.r.ProtoMajor == 1 {
		x.releasePermit() // the limit of connections bounds these waits, which must not crowd out releases
	}
	return s.answerQueued(x, op, reply)
}

// finish counts the request. If the handler has sent no answer, finish cuts the connection:
// net/http would send an empty 200, and 200 means that the client holds the lock.
//
// It recovers from a panic of a handler, so that the node goes on: handlers only read the lock
// table, so a panic cannot have damaged it.
func (s *Server) finish(x *exchange) {
	crash := recover()
	if crash != nil && crash != http.ErrAbortHandler {
		s.config.Logger.Error("a handler panicked", "method", x.r.Method, "path", x.r.URL.Path,
			"request", x.w.Header().Get(api.HeaderRequestID), "panic", crash, "stack", string(debug.Stack()))
		if x.status == 0 {
			x.refuse(api.NewProblem(api.CodeInternal,
				"the node failed while answering; report this with the Lockd-Request-Id, "+
					"and check the state before you retry"))
			crash = nil
		} else {
			crash = http.ErrAbortHandler // cut the connection
		}
	}
	if x.status == 0 {
		crash = http.ErrAbortHandler
	}
	s.metrics.count(x.route, x.status, time.Since(x.begun))
	if crash != nil {
		panic(crash)
	}
}

// setHeaders sets the headers that every answer has, except the index.
func (s *Server) setHeaders(x *exchange) {
	header := x.w.Header()
	header.Set(api.HeaderNode, s.config.NodeName)
	header.Set("Cache-Control", "no-store")
	id := x.r.Header.Get(api.HeaderRequestID)
	if !validRequestID(id) {
		id = s.ids.next()
	}
	header.Set(api.HeaderRequestID, id)
	if _, url, _, known := s.config.Node.Leader(); known && url != "" && !s.config.isContested() {
		header.Set(api.HeaderLeader, url)
	}
}
