package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"lockd/transport/httpapi/internal/operation"
)

// route is one line of the API.
type route struct {
	// pattern is the method and the path. The path may contain one {name} for a segment, or
	// end in {name...} for the rest.
	pattern string
	// need is what the caller must have, over HTTP and over a stream.
	need right
	// Either decode makes a request into an operation, which streams can carry,
	// too, or serve answers the request over HTTP.
	decode func(*request) operation.Operation
	serve  func(*exchange, *request)
	// params are the query parameters that the path takes.
	params []string
}

func (r *route) split() (method, path string) {
	method, path, _ = strings.Cut(r.pattern, " ")
	return method, path
}

// routes is the whole API. The lines name no fields, so that one without its right does not compile.
func (s *Server) routes() []route { return append(s.lockRoutes(), s.clusterRoutes()...) }

// lockRoutes are for locks, their users, and the web page.
func (s *Server) lockRoutes() []route {
	read := []string{"consistency"}
	page := []string{"after", "limit", "consistency"}
	keys := []string{"key", "prefix", "after", "limit", "consistency"}
	locks := []string{"ref", "prefix", "after", "limit", "consistency"}
	return []route{
		{"POST /v1/keys/acquire", mayLock, acquireKey, nil, nil},
		{"POST /v1/keys/release", owner, releaseKey, nil, nil},
		{"POST /v1/keys/break", mayBreak, breakKey, nil, nil},
		{"GET /v1/keys", mayRead, listKeys, nil, keys},
		{"GET /v1/keys/{key...}", mayRead, getKey, nil, page},
		{"POST /v1/locks/acquire", mayLock, acquireLocks, nil, nil},
		{"POST /v1/locks/release", owner, releaseLocks, nil, nil},
		{"POST /v1/locks/downgrade", owner, downgradeLock, nil, nil},
		{"POST /v1/locks/break", mayBreak, breakLock, nil, nil},
		{"GET /v1/locks", mayRead, listLocks, nil, locks},
		{"GET /v1/locks/{ref...}", mayRead, getLock, nil, page},
		{"POST /v1/terraform/lock", mayLock, nil, s.terraformLock, []string{"ref"}},
		{"POST /v1/terraform/unlock", owner, terraformUnlock, nil, []string{"ref"}},
		{"GET /v1/history", mayRead, getHistory, nil, []string{"key", "ref", "consistency"}},
		{"GET /v1/breaks", mayRead, listBreaks, nil, []string{"prefix", "after", "limit", "consistency"}},
		{"POST /v1/check", mayRead, checkToken, nil, read},
		{"GET /v1/runs", mayRead, getRun, nil, []string{"run_id", "user", "after", "limit", "consistency"}},
		{"DELETE /v1/runs", owner, releaseRun, nil, []string{"run_id"}},
		{"GET /v1/runs/{run_id}", mayRead, getRun, nil, []string{"user", "after", "limit", "consistency"}},
		{"DELETE /v1/runs/{run_id}", owner, releaseRun, nil, nil},
		{"POST /v1/sessions", mayLock, openSession, nil, nil},
		{"GET /v1/sessions", mayRead, listSessions, nil, page},
		{"POST /v1/sessions/keepalive", owner, keepSessionsAlive, nil, nil},
		{"POST /v1/sessions/{id}/keepalive", owner, keepSessionAlive, nil, nil},
		{"GET /v1/sessions/{id}", mayRead, getSession, nil, read},
		{"DELETE /v1/sessions/{id}", owner, closeSession, nil, nil},
		{"GET /v1/access", anyUser, getAccess, nil, read},
		{"GET /v1/can", anyUser, getPermission, nil, []string{"user", "verb", "key", "ref"}},
		{"GET /v1/users", admin, listUsers, nil, page},
		{"GET /v1/users/{name}", admin, getUser, nil, read},
		{"POST /v1/users", admin, nil, s.addUser, nil},
		{"POST /v1/users/{name}/rules", admin, nil, s.setRules, nil},
		{"POST /v1/users/{name}/rotate", admin, nil, s.rotateToken, nil},
		{"DELETE /v1/users/{name}", admin, nil, s.removeUser, nil},
		{"POST /v1/access/close", admin, nil, s.closeAccess, nil},
		{"POST /v1/login", public, nil, s.login, nil},
		{"DELETE /v1/login", public, nil, s.logout, nil},
		{"POST /v1/login/link", anyUser, nil, s.serveLoginLink, nil},
		{"GET /v1/overview", mayRead, nil, s.serveOverview, []string{"search", "prefix", "order", "skip", "limit"}},
		{"GET /v1/activity", anyUser, nil, s.asReport(s.serveActivity), nil},
		{"GET /", public, nil, s.serveFile, nil},
		{"GET /web/{file}", public, nil, s.serveFile, nil},
	}
}

func (s *Server) clusterRoutes() []route {
	return []route{
		{"GET /v1/status", anyUser, nil, s.asReport(s.serveStatus), nil},
		{"GET /v1/leader", anyUser, nil, s.serveLeader, nil},
		{"POST /v1/leader/transfer", admin, nil, s.transferLeadership, nil},
		{"GET /v1/snapshot", admin, nil, s.serveBackup, nil},
		{"POST /v1/snapshot/saved", admin, nil, s.noteBackup, nil},
		{"POST /v1/thaw", admin, nil, s.thaw, nil},
		{"POST /v1/upgrade/finish", admin, nil, s.finishUpgrade, nil},
		{"POST /v1/restart", viaSocket, nil, s.restart, nil},
		{"GET /v1/members", viaSocket, nil, s.listMembers, nil},
		{"POST /v1/members/invite", viaSocket, nil, s.inviteMember, nil},
		{"POST /v1/members/remove", viaSocket, nil, s.removeMembers, nil},
		{"POST /v1/members/replace", viaSocket, nil, s.replaceMember, nil},
		{"GET /v1/ca", viaSocket, nil, s.serveClientAuthority, nil},
		{"GET /v1/events", mayRead, nil, s.serveEvents, []string{"prefix", "kind"}},
		{"GET /v1/stream", anyUser, nil, streamHandler{s.streams}.open, nil},
		{"GET /v1/openapi.yaml", anyUser, nil, s.serveOpenAPI, nil},
		{"GET /livez", public, nil, s.serveLive, nil},
		{"GET /readyz", public, nil, s.asReport(s.serveReady), nil},
		{"GET /leader", public, nil, s.serveIsLeader, nil},
		{"GET /metrics", anyUser, nil, s.asReport(s.serveMetrics), nil},
	}
}

// Routes returns the pattern of each line of the API.
func (s *Server) Routes() []string {
	var lines []string
	for _, r := range s.router.all {
		lines = append(lines, r.pattern)
	}
	return lines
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

// asReport puts a handler that describes the node or the cluster under the limit for reports.
func (s *Server) asReport(serve func(*exchange, *request)) func(*exchange, *request) {
	return func(x *exchange, r *request) {
		permit, p := s.limits.Reports.Acquire(x.r.Context(), &x.who, 1)
		if p != nil {
			x.refuse(p)
			return
		}
		defer permit.Release()
		serve(x, r)
	}
}
