package httpapi

import (
	"cmp"
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"net/netip"
	"runtime/debug"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
	"lockd/transport/httpapi/internal/stream"
)

// Node is what the API needs of a cluster's node; *cluster.Node is one.
type Node interface {
	// Do applies cmd in the cluster and returns its result.
	Do(ctx context.Context, cmd *gate.Command) (*cluster.Reply, error)
	// Submit is Do for many commands. It calls done with the result of each.
	Submit(ctx context.Context, cmds []*gate.Command, done func(nth int, reply *cluster.Reply, err error))
	// Read has the leader answer a query with its Reader, linearizably.
	Read(ctx context.Context, query []byte) (answer []byte, index uint64, err error)
	// ReadStale answers from the node's own version of the table, which has that age.
	ReadStale(ctx context.Context, query []byte) (answer []byte, index uint64, age time.Duration, err error)
	// Keepalive renews sessions and returns one lease for each id, in order.
	Keepalive(ctx context.Context, caller gate.Caller, ids []gate.SessionID) ([]cluster.Lease, error)
	// Stale returns the node's own version of the table and its age. If the node
	// cannot tell the age, known is false.
	Stale() (view *gate.View, index uint64, age time.Duration, known bool)
	// Status describes the cluster as this node sees it.
	Status(ctx context.Context) cluster.Status
	// Leader returns the leader's id, if one is known.
	Leader() (id, clientURL string, term uint64, known bool)
	// IsLeader reports whether this node is the leader and ready.
	IsLeader() bool
	// TransferLeadership hands leadership to the member with the name or id to, or to any
	// member if to is empty.
	TransferLeadership(ctx context.Context, to string) error
	// Members is the registry of members. ListMembers describes each that it remembers.
	Members() *membership.Registry
	ListMembers() []membership.Listed
	// ChangeMembers applies an operation on the registry.
	ChangeMembers(ctx context.Context, op membership.Op) (membership.Result, error)
	// Users is the node's own registry of users, and UsersChanged is closed at its next change.
	Users() *access.Registry
	UsersChanged() <-chan struct{}
	// CatchUp returns when the node has applied all that the leader had.
	CatchUp(ctx context.Context) error
	// ChangeUsers applies a command for the registry of users.
	ChangeUsers(ctx context.Context, cmd *access.Command) (access.Result, error)
	// Backup returns a linearizable version of all that is replicated.
	Backup(ctx context.Context) (cluster.Backup, error)
	// Events is the log of changes applied on this node.
	Events() *cluster.EventLog
}

// Config configures a Server.
type Config struct {
	// Node carries out commands and queries; required. NodeName is its name, for
	// the header Lockd-Node; required.
	Node     Node
	NodeName string
	// ClientURL is where clients reach this node.
	ClientURL string
	// ClusterID and Version describe backups.
	ClusterID, Version string
	// Restart has the process stop gracefully and start again. It must not block, and may be nil.
	Restart func()
	// Activity returns the answer to GET /v1/activity.
	Activity func() api.Activity
	// Logger gets the failures of the server, and a warning for each request that it refuses because
	// of a limit or an unknown host. It should merge repeated lines. Other requests are not logged.
	Logger hclog.Logger
	// Clock is the wall clock, for held_ms and the like. Give NewReader the same.
	Clock func() time.Time
	// Registry gets the server's metrics and is served at /metrics.
	Registry *prometheus.Registry
	// Heartbeat is how often an event stream without events sends a comment.
	Heartbeat time.Duration
	// Hosts are the names by which clients may call the node, besides localhost and all
	// addresses, in lower case. "*.example.com" stands for every name with one more label.
	Hosts []string
	// Socket is the path of the Unix socket that LocalListener serves, or "". The socket needs
	// Membership, without which the status lacks addresses.
	Socket     string
	Membership Membership
	// OwnAuthority says that the certificate of the client port comes from Membership.ClientAuthority.
	OwnAuthority bool
	// RequireToken refuses requests without a token even if the cluster is open, and while the node
	// has not yet applied the entry that closed it.
	RequireToken bool
	// Proxies are the networks of proxies and gateways. Each other client address has a share
	// of the limits, which the clients behind one of these would have to divide.
	Proxies Proxies
	// MaxConnections limits the connections of clients, if they come through
	// Server.Listener.
	MaxConnections int
}

// Proxies are the networks of machines with many clients behind them.
type Proxies []netip.Prefix

// DefaultConfig returns a Config that lacks only Node and NodeName.
func DefaultConfig() Config {
	return Config{
		Logger: hclog.NewNullLogger(), Clock: time.Now,
		Registry: prometheus.NewRegistry(), Heartbeat: eventHeartbeat,
		MaxConnections: MaxConnections, Activity: func() api.Activity { return api.Activity{} },
	}
}

// NewReader returns the function that a node needs to answer the queries of this package. The
// function returns the status of the answer in two bytes, and then its JSON. It returns
// nothing if it does not know the query. It takes times from clock and is safe for
// concurrent use.
func NewReader(clock func() time.Time) cluster.Reader { return operation.NewReader(clock) }

// ErrBadConfig is in every error of Validate.
var ErrBadConfig = errors.New("httpapi: bad config")

// Validate returns an error that names the missing field.
func (c Config) Validate() error {
	switch {
	case c.Node == nil:
		return errors.Join(ErrBadConfig, errors.New("no Node"))
	case c.NodeName == "":
		return errors.Join(ErrBadConfig, errors.New("no NodeName"))
	case c.Logger == nil || c.Clock == nil || c.Registry == nil || c.Activity == nil:
		return errors.Join(ErrBadConfig, errors.New("no Logger, Clock, Registry or Activity"))
	case (c.Socket != "" || c.OwnAuthority) && c.Membership == nil:
		return errors.Join(ErrBadConfig, errors.New("no Membership"))
	case c.Heartbeat <= 0:
		return errors.Join(ErrBadConfig, errors.New("no Heartbeat"))
	case c.MaxConnections <= 0:
		return errors.Join(ErrBadConfig, errors.New("no MaxConnections"))
	}
	return nil
}

// Server is the HTTP API of one node. It is an http.Handler and safe for concurrent
// use.
type Server struct {
	config     Config
	node       Node
	router     *router
	executor   *operation.Executor
	metrics    *metrics
	ids        *requestIDs
	index      operation.HighestIndex
	limits     *admission.Limits
	loginCodes loginCodes
	eventTexts eventTexts
	streams    *stream.Server

	// draining is done when Drain is called.
	draining context.Context
	drain    context.CancelFunc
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
		MaxConnections: config.MaxConnections, Proxies: config.Proxies, PageBytes: readmodel.MaxPageBytes,
		Logger: config.Logger, Registry: config.Registry,
	})
	if err != nil {
		return nil, err
	}
	s := &Server{
		config: config, node: config.Node, metrics: metrics, ids: newRequestIDs(),
		limits: limits, executor: operation.NewExecutor(config.Node, limits, config.Clock),
		loginCodes: loginCodes{codes: make(map[string]loginCode)},
		eventTexts: eventTexts{texts: make(map[cluster.EventID][]byte)},
	}
	s.draining, s.drain = context.WithCancel(context.Background())
	s.router = newRouter()
	s.streams = stream.NewServer(stream.Config{
		Node: config.Node, NodeName: config.NodeName, Executor: s.executor, Limits: limits, Index: &s.index,
		Decode: s.router.decodeStreamRequest, Leader: s.leader, WatchCaller: s.watchCaller,
		MessageTimeout: bodyTimeout, Draining: s.draining,
		Logger: config.Logger, Open: metrics.streams, Waiting: metrics.waiting, Answered: metrics.countResponse,
	})
	s.router.add(s.routes())
	return s, nil
}

// Drain prepares the server for http.Server.Shutdown. Waiting requests answer 202 at
// once, and event streams and streams of requests end. Other requests are served as
// before. Drain may be called more than once.
func (s *Server) Drain() { s.drain() }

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

// LocalListener is Listener for the Unix socket Config.Socket. Its clients may do what others may
// not, so l must accept connections of this machine's administrators only.
func (s *Server) LocalListener(l net.Listener) net.Listener {
	return s.limits.Listener(l, true)
}

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := &exchange{s: s, w: w, r: r, begun: time.Now()}
	x.setHeaders()
	defer x.finish()
	if p := cmp.Or(checkHeader(r), s.checkHost(r)); p != nil {
		x.refuse(p)
		return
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
		x.serve(route, arg)
	case len(allowed) > 0:
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		x.refuse(wrongMethod(r.URL.Path, allowed))
	default:
		x.refuse(unknownPath(r.URL.Path))
	}
}

// serve answers a request for a known path.
func (x *exchange) serve(route *route, arg string) {
	if x.r.Method != http.MethodGet && x.r.Method != http.MethodHead && !sameOrigin(x.r) {
		x.refuse(api.NewProblem(api.CodeForbidden, "a web page of another origin may not change locks; send the request from your own server"))
		return
	}
	if p := x.admit(route.need); p != nil {
		x.refuse(p)
		return
	}
	permit, p := x.s.limits.Requests.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		x.refuse(p)
		return
	}
	defer permit.Release()
	r := &request{arg: arg, who: &x.who, agent: x.r.UserAgent(), need: route.need}
	r.readParams(x.r.URL.RawQuery, route.params)
	if r.problem == nil && x.r.Method == http.MethodPost {
		r.body, r.problem = x.readBody()
	}
	if r.problem == nil && route.serve != nil {
		route.serve(x, r)
		return
	}
	var op operation.Operation
	if r.problem == nil {
		x.s.limits.InTurn(&x.who, func() { op = route.decode(r) })
	}
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	x.carryOut(&op)
}

// finish counts the request. If the handler has sent no answer, finish cuts the connection:
// net/http would send an empty 200, and 200 means that the client holds the lock.
//
// It recovers from a panic of a handler, so that the node goes on: handlers only read the lock
// table, so a panic cannot have damaged it.
func (x *exchange) finish() {
	crash := recover()
	if crash != nil && crash != http.ErrAbortHandler {
		x.s.config.Logger.Error("a handler panicked", "method", x.r.Method, "path", x.r.URL.Path,
			"request", x.requestID, "panic", crash, "stack", string(debug.Stack()))
		if x.status == 0 {
			x.refuse(api.NewProblem(api.CodeInternal, "the node failed while answering; report this with the Lockd-Request-Id, and look before you retry"))
			crash = nil
		} else {
			crash = http.ErrAbortHandler // cut the connection
		}
	}
	if x.status == 0 {
		crash = http.ErrAbortHandler
	}
	x.s.metrics.count(x.route, x.status, time.Since(x.begun))
	if crash != nil {
		panic(crash)
	}
}
