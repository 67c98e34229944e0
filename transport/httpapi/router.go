package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"lockd/api"
	"lockd/transport/httpapi/internal/operation"
)

// A handler answers a request and returns nil, or returns the problem with which the server refuses it.
type handler = func(*exchange, *request) *api.Problem

// route is one line of the API.
type route struct {
	// pattern is the method and the path. The path may contain one {name} for a segment, or
	// one {name...} for any number of segments.
	pattern string
	// need is what the caller must have, over HTTP and over a stream.
	need right
	// Either decode makes a request into an operation, which streams can carry,
	// too, or serve answers the request over HTTP. If a route has both, decode is for streams alone.
	decode func(*request) operation.Operation
	serve  handler
	// params are the query parameters that the path takes.
	params []string
}

func (r *route) split() (method, path string) {
	method, path, _ = strings.Cut(r.pattern, " ")
	return method, path
}

// methodAliases has the method that a route takes besides its own. These are the defaults of
// Terraform. OpenAPI 3.1 cannot describe them, so openapi.yaml names them in x-method-alias.
var methodAliases = map[string]string{
	"POST /v1/terraform/lock":   "LOCK",
	"POST /v1/terraform/unlock": "UNLOCK",
}

// router finds the route of a request. Unlike http.ServeMux it never redirects, and
// it matches the path as it was sent, because an encoded slash is part of a name.
type router struct {
	all      []*route
	fixed    map[string][]*route
	patterns []*route
}

func newRouter() *router { return &router{fixed: make(map[string][]*route)} }

func (r *router) add(routes []route) {
	for i := range routes {
		r.all = append(r.all, &routes[i])
		if _, path := routes[i].split(); strings.Contains(path, "{") {
			r.patterns = append(r.patterns, &routes[i])
		} else {
			r.fixed[path] = append(r.fixed[path], &routes[i])
		}
	}
}

// find returns the route for method and path, and the part of the path that matches
// the wildcard, still escaped. If there is no route, allowed lists the methods that
// the path takes.
func (r *router) find(method, path string) (found *route, arg string, allowed []string) {
	for _, route := range r.fixed[path] {
		taken, _ := route.split()
		if takes(taken, method) {
			return route, "", nil
		}
		allowed = append(allowed, taken)
		if alias, found := methodAliases[route.pattern]; found {
			if method == alias {
				return route, "", nil
			}
			allowed = append(allowed, alias)
		}
	}
	if r.isCommand(path) {
		if allowed == nil && method != http.MethodPost { // with a final slash
			allowed = []string{http.MethodPost}
		}
		slices.Sort(allowed)
		return nil, "", allowed
	}
	for _, route := range r.patterns {
		taken, pattern := route.split()
		arg, matches := match(pattern, path)
		switch {
		case !matches:
		case takes(taken, method):
			return route, arg, nil
		default:
			allowed = append(allowed, taken)
		}
	}
	if slices.Contains(allowed, http.MethodGet) {
		allowed = append(allowed, http.MethodHead)
	}
	slices.Sort(allowed)
	return nil, "", slices.Compact(allowed)
}

// isCommand reports whether path takes only POST. No wildcard matches it, even with a final slash, so that a command
// which a redirect has turned into a GET does not read a name such as "acquire".
func (r *router) isCommand(path string) bool {
	routes := r.fixed[strings.TrimRight(path, "/")]
	return len(routes) == 1 && strings.HasPrefix(routes[0].pattern, http.MethodPost)
}

// takes reports whether a route for the method taken accepts a request with this method.
func takes(taken, method string) bool {
	return method == taken || method == http.MethodHead && taken == http.MethodGet
}

// match returns the part of the path that matches the wildcard of the pattern.
func match(pattern, path string) (arg string, matches bool) {
	before, wildcard, _ := strings.Cut(pattern, "{")
	name, after, _ := strings.Cut(wildcard, "}")
	arg, found := strings.CutPrefix(path, before)
	if !found {
		return "", false
	}
	arg, found = strings.CutSuffix(arg, after)
	if !found || !strings.HasSuffix(name, "...") && (arg == "" || strings.Contains(arg, "/")) {
		return "", false
	}
	return arg, true
}
