package httpapi

import (
	"io"
	"net/http"
	"strings"

	"lockd/api"
)

// serveMistakenRead serves a GET for the path of a command, such as /v1/locks/acquire. That reads the name
// "acquire", and its status 200 looks like a grant. Without a body it may be meant, so it is only logged.
func (s *Server) serveMistakenRead(x *exchange, route *route, arg string) *api.Problem {
	path := strings.TrimRight(x.r.URL.Path, "/")
	if hasBody(x.r) {
		x.w.Header().Set("Allow", http.MethodPost)
		return api.NewProblem(api.CodeMethodNotAllowed,
			"this request is a "+x.r.Method+" with a body, so nothing was done; use POST "+path)
	}
	p := s.serve(x, route, arg)
	if p == nil && strings.HasSuffix(path, "/acquire") {
		s.config.Logger.Warn("a GET of "+path+" has taken no lock, although its caller may think so",
			"address", x.who.Address, "program", programOf(x.r),
			"remedy", "send a POST; if a proxy redirects it, as from http to https, use the final URL")
	}
	return p
}

// hasBody may consume a byte of the body. A proxy can send an empty body without its length.
func hasBody(r *http.Request) bool {
	if r.ContentLength >= 0 {
		return r.ContentLength > 0
	}
	read, _ := io.ReadFull(r.Body, make([]byte, 1)) // an error means that there is none
	return read > 0
}
