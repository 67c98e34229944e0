package httpapi

import (
	"context"
	"net"
	"slices"

	"lockd/transport/httpapi/internal/admission"
)

// pipeListener accepts one end of a new pipe.
type pipeListener struct{ net.Listener }

func (pipeListener) Accept() (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
}

// ThroughSocket returns a context for requests that came through the Unix socket.
func (s *Server) ThroughSocket(ctx context.Context) context.Context {
	conn, _ := s.LocalListener(pipeListener{}).Accept()
	defer conn.Close()
	return admission.ConnContext(ctx, conn)
}

// StreamsCarry reports whether a stream takes requests for the route.
func (s *Server) StreamsCarry(pattern string) bool {
	return slices.ContainsFunc(s.router.all, func(r *route) bool { return r.pattern == pattern && r.decode != nil })
}
