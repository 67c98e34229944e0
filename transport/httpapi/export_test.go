package httpapi

import (
	"context"
	"slices"
)

// ThroughSocket returns a context for requests that came through the Unix socket.
func ThroughSocket(ctx context.Context) context.Context {
	return context.WithValue(ctx, connKey{}, &clientConn{isLocal: true})
}

// StreamsCarry reports whether a stream takes requests for the route.
func (s *Server) StreamsCarry(pattern string) bool {
	return slices.ContainsFunc(s.routes(), func(r route) bool { return r.pattern == pattern && r.decode != nil })
}
