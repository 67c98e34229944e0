package httpapi

import (
	"cmp"
	"net/http"
	"strings"

	"lockd/api"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/stream"
)

// streamHandler opens streams of requests (docs/STREAM.md).
type streamHandler struct{ server *stream.Server }

// open serves a stream until it closes.
func (h streamHandler) open(x *exchange, _ *request) {
	p := stream.CheckUpgrade(x.w, x.r)
	if p == nil && !sameOrigin(x.r) {
		p = api.NewProblem(api.CodeForbidden,
			"a web page of another origin may not open a stream; open it from your own server")
	}
	if p == nil {
		x.setIndex(0)
		p = h.server.Serve(x.w, x.r, &x.who, func() { x.status = http.StatusSwitchingProtocols })
	}
	if p != nil {
		x.refuse(p)
	}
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
	decoding := &request{arg: arg, body: r.Body, agent: agent, who: who, need: route.need, executor: s.executor}
	decoding.readParams(params, route.params)
	op = route.decode(decoding)
	return route.pattern, op, decoding.problem
}
