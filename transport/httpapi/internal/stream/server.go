package stream

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/internal/waitgroup"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// Node has the methods of *cluster.Node that streams call without the Executor.
type Node interface {
	Submit(ctx context.Context, cmds []*gate.Command, done func(nth int, reply *cluster.Reply, err error))
	Events() *cluster.EventLog
}

// Config configures a Server. All fields are required, and its functions are called concurrently.
type Config struct {
	Node     Node
	NodeName string
	Executor *operation.Executor
	Limits   *admission.Limits
	Index    *operation.HighestIndex
	// Decode returns the operation of a request, and the name of its route or "". It must not wait.
	Decode func(c *admission.Client, agent string, r *api.StreamRequest) (string, operation.Operation, *api.Problem)
	// Leader returns the leader that the node knows, or nil.
	Leader func() *api.Leader
	// WatchCaller calls revoked when the caller's API token is no longer valid, until stop is called.
	WatchCaller func(c *admission.Client, revoked func()) (stop func())
	// MessageTimeout limits how long one message may take to arrive.
	MessageTimeout time.Duration
	// When Draining is done, all streams close and new ones are refused.
	Draining context.Context

	Logger hclog.Logger
	// Open counts the streams, and Waiting their queued requests.
	Open, Waiting prometheus.Gauge
	// Answered is called with the final response to each request.
	Answered func(c *admission.Client, route string, response operation.Response, took time.Duration)
}

// A Server serves the streams of one node. It is safe for concurrent use.
type Server struct {
	config  Config
	open    waitgroup.Group
	buffers bufferPool
	watcher sessionWatcher
	started time.Time
	// cutOff is done when Close is called.
	cutOff context.Context
	cancel context.CancelFunc
	// leaving is done when SendAway has set leaveTime.
	leaving   context.Context
	leave     context.CancelFunc
	leaveTime time.Duration
}

// NewServer returns a Server, which the caller must close.
func NewServer(config Config) *Server {
	s := &Server{config: config, started: time.Now()}
	s.watcher.node, s.watcher.sessions = config.Node, make(map[gate.SessionID]*watchedSession)
	s.cutOff, s.cancel = context.WithCancel(context.Background())
	s.leaving, s.leave = context.WithCancel(context.Background())
	return s
}

// SendAway closes each open stream at a random moment within the given time. Call it at most once.
func (s *Server) SendAway(within time.Duration) {
	s.leaveTime = within
	s.leave()
}

// Close cuts all streams and waits for their goroutines. It may be called more than once.
func (s *Server) Close() {
	s.cancel()
	_ = s.open.Wait(context.Background()) // this context is never done
	s.watcher.running.Wait()
}

// Serve upgrades the connection of r, calls opened, and serves the stream until it closes. If it
// returns a problem instead, it has written nothing to w. The caller must have checked r with
// CheckUpgrade, and its origin, and must hold a permit of Limits.Streams.
func (s *Server) Serve(w http.ResponseWriter, r *http.Request, client *admission.Client, opened func()) *api.Problem {
	if s.config.Draining.Err() != nil || !s.open.Add() {
		return api.NewProblem(api.CodeShuttingDown, "the node is shutting down; open the stream on another node")
	}
	defer s.open.Done()
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}) // skips the origin
	if err != nil {
		s.config.Logger.Debug("stream not opened", "error", err)
		panic(http.ErrAbortHandler)
	}
	opened()
	s.config.Open.Inc()
	defer s.config.Open.Dec()
	accepted := &stream{
		Server: s, watched: make(map[gate.SessionID]bool), conn: conn, client: client,
		agent: r.UserAgent(), backlog: s.config.Limits.NewBacklog(client),
		waiting: make(map[uint64]waiter), wake: make(chan struct{}, 1), writing: make(chan struct{}, 1),
	}
	accepted.ctx, accepted.cancel = context.WithCancel(cluster.WithClient(context.Background(), client.Account()))
	accepted.run()
	return nil
}

// CheckUpgrade returns the problem of a request that is no WebSocket handshake. It sets the headers
// that belong to that problem.
func CheckUpgrade(w http.ResponseWriter, r *http.Request) *api.Problem {
	key, err := base64.StdEncoding.DecodeString(r.Header.Get("Sec-WebSocket-Key"))
	switch {
	case r.Method != http.MethodGet, !r.ProtoAtLeast(1, 1), r.ProtoMajor > 1,
		!listsWord(r.Header["Connection"], "upgrade"), !listsWord(r.Header["Upgrade"], "websocket"):
		if r.ProtoMajor == 1 { // these headers make a response of HTTP/2 malformed (RFC 9113, section 8.2.2)
			w.Header().Set("Connection", "Upgrade")
			w.Header().Set("Upgrade", "websocket")
		}
		return api.NewProblem(api.CodeUpgradeRequired,
			"a stream is a WebSocket over HTTP/1.1; if a proxy strips upgrades, make each request on its own path")
	case r.Header.Get("Sec-WebSocket-Version") != "13":
		w.Header().Set("Sec-WebSocket-Version", "13")
		return problem.BadField("Sec-WebSocket-Version", "must be 13 (RFC 6455)")
	case err != nil || len(key) != 16:
		return problem.BadField("Sec-WebSocket-Key", "must be 16 bytes in base64 (RFC 6455)")
	}
	return nil
}

func listsWord(lines []string, word string) bool {
	for _, line := range lines {
		for part := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(part), word) {
				return true
			}
		}
	}
	return false
}
