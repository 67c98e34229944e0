package rpc

import (
	"context"

	"lockd/cluster/internal/env"
	"lockd/internal/limiter"
)

// MaxServed bounds the requests of other nodes that are served at the same time.
const MaxServed = 16_384

// Server passes the requests of other nodes to their handlers.
type Server struct {
	env      *env.Env
	handlers map[byte]func(ctx context.Context, payload []byte) []byte
	// serving counts all reads as one client, so that they leave room for keepalives and the rest.
	serving *limiter.Limiter
}

// NewServer returns a Server without handlers.
func NewServer(e *env.Env) *Server {
	return &Server{
		env: e, handlers: make(map[byte]func(context.Context, []byte) []byte),
		serving: limiter.New(MaxServed, env.Unreserved(MaxServed)),
	}
}

// Handle sets the handler for a kind of request. It must be called before Serve.
func (s *Server) Handle(kind byte, handler func(ctx context.Context, payload []byte) []byte) {
	s.handlers[kind] = handler
}

// Serve handles one request on a goroutine of its own, and calls reply once.
func (s *Server) Serve(ctx context.Context, kind byte, payload []byte, reply func(payload []byte, last bool)) {
	handler, client := s.handlers[kind], ""
	if kind == KindRead || kind == KindReads || kind == KindRefusal {
		client = "reads"
	}
	switch {
	case handler == nil:
		reply([]byte{StatusFailed}, true)
	case !s.serving.TryAcquire(client, 1):
		reply([]byte{StatusOverloaded}, true)
	case !s.env.Spawn(func() {
		defer s.serving.Release(client, 1)
		ctx, cancel := context.WithTimeout(ctx, s.env.Timing.LongestWait())
		defer cancel()
		reply(handler(ctx, payload), true)
	}):
		s.serving.Release(client, 1)
		reply([]byte{StatusNotApplied}, true)
	}
}
