package httpapi

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/stream"
)

// openStream serves a stream of requests (docs/STREAM.md) until it closes.
func (s *Server) openStream(x *exchange, _ *request) *api.Problem {
	if p := stream.CheckUpgrade(x.w, x.r); p != nil {
		return p
	}
	if !sameOrigin(x.r) {
		return api.NewProblem(api.CodeForbidden,
			"a web page of another origin may not open a stream; open it from your own server")
	}
	x.setIndex(0)
	return s.streams.Serve(x.w, x.r, &x.who, func() { x.status = http.StatusSwitchingProtocols })
}

// watchStreamCaller calls revoked when the API token of a stream is no longer valid. The caller must call stop.
func (s *Server) watchStreamCaller(who *admission.Client, revoked func()) (stop func()) {
	isValid := func(users *access.Registry) *api.Problem { return problem.CheckCaller(users, who.Caller) }
	return s.auth.watchAccess(who.Caller, isValid, func(p *api.Problem) {
		revoked()
		s.denials.record(*who, "GET /v1/stream", operation.Refusal(p))
	})
}

// recordStreamResponse counts one request of a stream, and logs it if it was denied.
func (s *Server) recordStreamResponse(who *admission.Client, route string, a operation.Response, took time.Duration) {
	s.metrics.countRefusal(a)
	s.metrics.count(route, a.Status, took)
	s.denials.record(*who, route, a)
}

// decodeStreamRequest finds the route of a request that came over a stream, and decodes its operation.
func (s *Server) decodeStreamRequest(
	who *admission.Client, agent string, r *api.StreamRequest,
) (pattern string, op operation.Operation, p *api.Problem) {
	path, params, _ := strings.Cut(r.Path, "?")
	method := cmp.Or(r.Method, http.MethodPost)
	route, arg, allowed := s.router.find(method, path)
	switch {
	case route == nil && len(allowed) == 0:
		return "", op, unknownPath(path)
	case route == nil:
		return "", op, wrongMethod(path, allowed)
	case route.decode == nil || method == http.MethodHead:
		return "", op, api.NewProblem(api.CodeNotFound, "the path "+path+" is not for streams; ask for it by HTTP")
	case len(r.Body) > api.MaxBodyBytes:
		return "", op, bodyTooLarge()
	}
	if p := s.config.checkContested(route.pattern, who.IsLocal); p != nil {
		return route.pattern, op, p
	}
	decoding := s.newRequest(route, arg, who, agent)
	decoding.body = r.Body
	decoding.readParams(params, route.params)
	op = route.decode(decoding)
	return route.pattern, op, decoding.problem
}
