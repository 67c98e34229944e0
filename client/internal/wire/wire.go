package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"lockd/api"
)

// The limits of the package.
const (
	// dialTimeout and handshakeTimeout bound the making of a connection. A request does
	// not wait that long. The next one uses the connection if it was made meanwhile.
	dialTimeout      = 6 * time.Second
	handshakeTimeout = 5 * time.Second
	// reservedHandshakeTimeout applies to the connections of streams and keepalives, which outlast a busy node.
	reservedHandshakeTimeout = 2 * time.Minute
	// connectTimeout bounds the part of a dial after the lookup. It is no longer than a request waits, or the
	// dials that an outage has left behind would all reach the nodes after it.
	connectTimeout = 5 * time.Second
	// nextAddress is how long an address of a host may be silent before the next one is tried, too.
	nextAddress = 250 * time.Millisecond
	// maxLanes is how many addresses of one host count as nodes of their own.
	maxLanes = 8
	// nameServerTimeout is how long one name server has to answer.
	nameServerTimeout = time.Second
	// lookupPatience is how long a lookup may take before the last known addresses are used, and
	// lookupTimeout how long it may take at all.
	lookupPatience = 250 * time.Millisecond
	lookupTimeout  = 30 * time.Second
	// prefetchAge is how old the latest lookup of a host must be for a prefetch.
	prefetchAge = 5 * time.Minute
	// maxIdleConns is how many idle HTTP connections are kept for each node.
	maxIdleConns = 512
	// idleTimeout is how long an unused connection or stream is kept.
	idleTimeout = 90 * time.Second
	// maxResponseBytes bounds one response, and one message of a stream.
	maxResponseBytes = 64 << 20
	// maxRetryAfter bounds the Retry-After that a node can ask for.
	maxRetryAfter = 30 * time.Second
	// maxTokenBytes bounds a token. A node accepts 16 KiB of headers.
	maxTokenBytes = 12 << 10
	// maxTokenAge is how long a stream is used before its token is compared with the file again.
	maxTokenAge = time.Second

	// maxBatchBytes and maxBatchRequests bound one message that is sent over a
	// stream. A node accepts twice that.
	maxBatchBytes    = api.MaxStreamBytes / 2
	maxBatchRequests = api.MaxStreamInFlight / 2
	// maxKeptBytes bounds the read buffer that a stream keeps between two messages.
	maxKeptBytes = 512 << 10
	// writeTimeout bounds the sending of one message.
	writeTimeout = 5 * time.Second
	// A stream that was silent for silenceTimeout is pinged, and given up if no
	// answer comes within pongTimeout. While a request is pending, it is looked at once in each
	// heartbeatTick. Together they let a hanging node delay a request by 3.5 s at most.
	heartbeatTick  = 500 * time.Millisecond
	silenceTimeout = time.Second
	pongTimeout    = 2 * time.Second
	// restTimeout replaces silenceTimeout while no request is pending, because a ping costs the node nearly as much
	// as a keepalive.
	restTimeout = 10 * time.Second
	// streamPatience is how long requests wait for a stream that is being opened. Then
	// they go by HTTP. streamOpenTimeout bounds the opening itself, unless a Line waits for it.
	streamPatience    = 250 * time.Millisecond
	streamOpenTimeout = 5 * time.Second
	// The first response on a stream may take trialFactor times as long as the handshake: a busy node is slow at both.
	trialFactor = 4
	// streamRetryInterval is how long requests go by HTTP after a node, or a proxy
	// before it, has refused a stream or delivered nothing over it.
	streamRetryInterval = time.Minute
	// maxBytesAhead is how many bytes of unanswered requests a keepalive may follow on a stream.
	// With twice as many, a node may stop reading the stream until it has answered some.
	// A request counts requestBytes more than its path and body.
	maxBytesAhead = 2 << 10
	requestBytes  = 60

	// CommandTimeout is how long a command waits for a node that shows that it is alive, in
	// addition to its poll. A node gives up after 25 s.
	CommandTimeout = 30 * time.Second
	// The probes begin when a command is silenceTimeout late. A route gets one in each
	// probePause at most, and each may take probeTimeout.
	probePause   = 750 * time.Millisecond
	probeTimeout = 5 * time.Second
	// refusalTime is longer than a node without a leader takes to refuse a command. A node that
	// keeps a command longer is waiting for an election that is under way.
	refusalTime = 4 * time.Second
)

// Config says how to reach the nodes, and as which client.
type Config struct {
	// UserAgent names the program. A node shows it as the holder of a lock without
	// a session.
	UserAgent string
	// Token returns the bearer token; "" means none.
	Token func() (string, error)
	// BeforeHTTP is called before each request that may need a new connection. It may call SetTLS, and may be nil.
	BeforeHTTP func()
	// BeforeStream is called before the handshake of a new connection for a stream. It may wait, and may be nil.
	BeforeStream func()
	// TLS may be nil.
	TLS *tls.Config
	// DialContext makes connections; nil means that of a net.Dialer.
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)
	// PlainHTTP turns streams off.
	PlainHTTP bool
	// OnLoss is called when a node reports that a session has lost a hold or has
	// ended. It must not block. Only streams report losses.
	OnLoss func(*api.StreamLoss)
	// OnGoodbye is called when a node closes a stream because it is shutting down. It must not block.
	OnGoodbye func(node string)
	// OnLanes is called when a host turns out to have several nodes: see Lane. It must not block.
	OnLanes func(host string, lanes int)
}

// Request is one request to a node.
type Request struct {
	Method string
	// Path includes the query.
	Path string
	// Body is JSON, or empty.
	Body        []byte
	LastEventID string
	// ClientID is the value of api.HeaderClientID, or empty. A request with one goes by HTTP, because the header of a
	// stream would apply to all its requests.
	ClientID string
	// Poll is how long the node may hold back its answer to a waiting acquire.
	Poll time.Duration
	// Silence is set for commands, which wait for disks. Do gives up a command when the node has
	// answered no probe for Silence, or CommandTimeout after its poll. Meanwhile it
	// reports progress to the patience.Timeout of its context.
	Silence time.Duration
	// Urgent is set for keepalives. They do not queue behind commands.
	Urgent bool
	// Patient says that a late response is no reason to give up the stream.
	Patient bool
	// Reserved makes a request that goes by HTTP use the connections of urgent requests.
	Reserved bool
	// NoLateCopy is set for a command that the cluster could apply again if it arrived late. If its connection
	// closes before the response, the kernel resets it and discards the command.
	NoLateCopy bool
	// OnWait is called, by the goroutine that sends the request, when the request may have begun to
	// wait for other requests. It may be nil.
	OnWait func()
}

// NoteWait calls OnWait, if that is set.
func (r *Request) NoteWait() {
	if r.OnWait != nil {
		r.OnWait()
	}
}

// Response is an answer, whatever its status.
type Response struct {
	Status int
	Body   []byte
	// Node is the name of the node that answered, and Leader the URL of the leader
	// that it knows, or "". Without a Node, something else has answered, such as a proxy.
	Node, Leader string
	// Server is what the answering program calls itself, Location is where it redirects to,
	// and Proxy names the proxy that the environment prescribes. All may be "".
	Server, Location, Proxy string
	RequestID               string
	RetryAfter              time.Duration
	Staleness               time.Duration
}

// SendError says that a request got no answer.
type SendError struct {
	Err error
	// NotSent says that the node has not received any part of the request.
	NotSent bool
	// Permanent says that another attempt would fail in the same way.
	Permanent bool
	// Queued says that the node had reported over its stream that the request waits.
	Queued bool
	// Report is the body of that report.
	Report []byte
}

func (e *SendError) Error() string { return e.Err.Error() }

func (e *SendError) Unwrap() error { return e.Err }

// ErrClosed is the error of requests after Close.
var ErrClosed = errors.New("transport closed")

// Transport sends requests to any number of nodes. All methods may be called from
// any goroutine.
type Transport struct {
	config Config
	hosts  hosts
	// token is the last token that could be read.
	token atomic.Pointer[cachedToken]

	// ctx ends with Close. All streams end with it.
	ctx    context.Context
	cancel context.CancelCauseFunc

	mu      sync.Mutex
	streams map[string]*streamSlot // by the URL of the node
	routes  map[string]*route      // by HTTP; by the URL of the node
	pools   map[pool]*http.Client
	// hasStreamed says that a stream has worked, to whichever node.
	hasStreamed bool
	// unsettled contains a channel for each abandoned command that may still be on its way: see stream.settle.
	unsettled map[chan struct{}]struct{}
	// background counts the goroutines of streams and probes. It grows under mu and before Close only.
	background sync.WaitGroup
}

// Do sends r to the node with that URL and returns the response. Every error is a
// *SendError.
func (t *Transport) Do(ctx context.Context, node string, r *Request) (*Response, error) {
	if r.NoLateCopy {
		if err := t.awaitSettled(ctx); err != nil {
			return nil, err
		}
	}
	var s *stream
	if fitsStream(r.Path) && r.ClientID == "" {
		s = t.stream(ctx, node)
	}
	return t.send(ctx, node, s, r)
}

// send is Do over s, or by HTTP if that is nil.
func (t *Transport) send(ctx context.Context, node string, s *stream, r *Request) (*Response, error) {
	if r.Silence > 0 {
		var stop func()
		ctx, stop = t.watch(ctx, node, s, r)
		defer stop()
	}
	if s != nil && r.Urgent && s.isCongested() {
		return t.doBoth(ctx, node, s, r)
	}
	if s != nil && r.NoLateCopy && s.resetter != nil {
		return t.doOrReset(ctx, s, r)
	}
	if s != nil {
		return s.do(ctx, r)
	}
	if r.Poll > 0 { // HTTP reports only after the poll that a request is queued
		r.NoteWait()
	}
	return t.doHTTP(ctx, node, r)
}

// doBoth sends r by HTTP and over a congested stream, whose answer counts if HTTP fails, for
// example for lack of file descriptors. The node reports the losses of a session only to streams
// that have kept it alive.
func (t *Transport) doBoth(ctx context.Context, node string, s *stream, r *Request) (*Response, error) {
	id, answers, err := s.enqueue(r)
	if err != nil {
		return t.doHTTP(ctx, node, r)
	}
	defer s.forget(id)
	response, err := t.doHTTP(ctx, node, r)
	if err == nil && response.Node != "" && response.Status != http.StatusTooManyRequests {
		return response, nil
	}
	done := ctx.Done()
	if len(answers) > 0 {
		done = nil // the stream has answered while HTTP hung
	}
	select {
	case streamed, ok := <-answers:
		if ok {
			return streamed, nil
		}
	case <-done:
	}
	return response, err
}

// Probe finds out whether a node answers at the moment. urgent is that of the request that will follow.
func (t *Transport) Probe(ctx context.Context, node string, urgent bool) (*Response, error) {
	asked := time.Now()
	return t.probe(ctx, node, t.stream(ctx, node), urgent, asked)
}

// probe is Probe over s, or by HTTP if that is nil.
func (t *Transport) probe(
	ctx context.Context, node string, s *stream, urgent bool, asked time.Time,
) (*Response, error) {
	switch {
	case s == nil:
		return t.doHTTP(ctx, node, &Request{Method: http.MethodGet, Path: "/livez", Urgent: urgent})
	case s.opened.After(asked): // the node has just answered
		return s.probeResponse(), nil
	case s.probeResponse().Leader == "": // a node names a new leader with its next response, but not with a pong
		if _, err := s.route.probe(ctx); err != nil {
			return nil, err
		}
		return s.probeResponse(), nil
	default:
		return s.ping(ctx)
	}
}

// Open is like Do for a response whose body does not end. The caller must close the
// body.
func (t *Transport) Open(ctx context.Context, node string, r *Request) (*Response, io.ReadCloser, error) {
	return t.openHTTP(ctx, node, r)
}

// Close closes all streams and idle connections.
func (t *Transport) Close() {
	t.mu.Lock()
	t.cancel(ErrClosed)
	t.mu.Unlock()
	t.background.Wait()
	t.hosts.resolver.wait()
	t.CloseIdle()
}

// CloseIdle closes the streams and connections that carry no request. Later requests open new ones.
func (t *Transport) CloseIdle() {
	var streams []*stream
	t.mu.Lock()
	for _, slot := range t.streams {
		if slot.stream != nil {
			streams = append(streams, slot.stream)
		}
	}
	t.closeIdleConnections()
	t.mu.Unlock()
	for _, s := range streams {
		s.closeIfIdle()
	}
}
