package httpapi

import (
	"lockd/api"
	"lockd/transport/httpapi/internal/admission"
)

// This file lists the whole API. Its lines name no fields, so that one without its right does not
// compile.

// lockRoutes are for locks, runs and sessions.
func (s *Server) lockRoutes() []route {
	read := []string{"consistency"}
	page := []string{"after", "limit", "consistency"}
	keys := []string{"key", "prefix", "after", "limit", "consistency"}
	locks := []string{"ref", "prefix", "after", "limit", "consistency"}
	spans := append([]string{"key", "ref", "scope", "since", "until"}, page...)
	adapt := &adapter{s.executor}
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
		{"POST /v1/locks/reset-build-number", mayBreak, resetBuildNumber, nil, nil},
		{"POST /v1/promote", mayBreak, promoteRequest, nil, nil},
		{"POST /v1/freezes/set", mayBreak, setFreeze, nil, nil},
		{"POST /v1/freezes/remove", mayBreak, removeFreeze, nil, nil},
		{"GET /v1/freezes", mayRead, listFreezes, nil, append([]string{"ref"}, page...)},
		{"GET /v1/work", mayRead, getWork, nil, []string{"ref", "consistency"}},
		{"POST /v1/resources/set", mayBreak, setResource, nil, nil},
		{"POST /v1/resources/remove", mayBreak, removeResource, nil, nil},
		{"GET /v1/resources", mayRead, listResources, nil, append([]string{"ref", "where", "state", "search"}, page...)},
		{"POST /v1/terraform/lock", mayLock, nil, adapt.lock, []string{"ref"}},
		{"POST /v1/terraform/unlock", owner, terraformRelease, adapt.unlock, []string{"ref"}},
		{"POST /v1/fleetlock/{base...}/v1/pre-reboot", mayLock, nil, adapt.preReboot, nil},
		{"POST /v1/fleetlock/{base...}/v1/steady-state", owner, nil, adapt.steadyState, nil},
		{"GET /v1/history", mayRead, getHistory, nil, []string{"key", "ref", "consistency"}},
		{"GET /v1/timeline", mayRead, getTimeline, nil, spans},
		{"GET /v1/breaks", mayRead, listBreaks, nil, []string{"prefix", "after", "limit", "consistency"}},
		{"GET /v1/losses", mayRead, listLosses, nil, []string{"search", "prefix", "after", "limit", "consistency"}},
		{"POST /v1/check", mayRead, checkToken, nil, read},
		{"GET /v1/runs", mayRead, getRun, nil, []string{"run_id", "user", "after", "limit", "consistency"}},
		{"DELETE /v1/runs", owner, releaseRun, nil, []string{"run_id", "session"}},
		{"GET /v1/runs/{run_id}", mayRead, getRun, nil, []string{"user", "after", "limit", "consistency"}},
		{"DELETE /v1/runs/{run_id}", owner, releaseRun, nil, []string{"session"}},
		{"POST /v1/sessions", mayLock, openSession, nil, nil},
		{"GET /v1/sessions", mayRead, listSessions, nil, page},
		{"POST /v1/sessions/keepalive", owner, s.keepSessionsAlive, nil, nil},
		{"POST /v1/sessions/{id}/keepalive", owner, s.keepSessionAlive, nil, nil},
		{"GET /v1/sessions/{id}", mayRead, getSession, nil, read},
		{"DELETE /v1/sessions/{id}", owner, closeSession, nil, nil},
	}
}

// userRoutes are for users and the web page.
func (s *Server) userRoutes() []route {
	read := []string{"consistency"}
	page := []string{"after", "limit", "consistency"}
	search := []string{"search", "prefix", "order", "skip", "limit", "pools"}
	users := &userHandler{&s.config}
	logins := &loginHandler{auth: s.auth, codes: loginCodes{codes: make(map[string]loginCode)}, draining: s.draining}
	return []route{
		{"GET /v1/access", anyUser, getAccess, nil, read},
		{"GET /v1/can", anyUser, getPermission, nil, []string{"user", "verb", "key", "ref", "consistency"}},
		{"GET /v1/users", admin, listUsers, nil, page},
		{"GET /v1/users/{name}", admin, getUser, nil, read},
		{"POST /v1/users", admin, nil, users.addUser, nil},
		{"POST /v1/users/{name}/rules", admin, nil, users.setRules, nil},
		{"POST /v1/users/{name}/rotate", admin, nil, users.rotateToken, nil},
		{"DELETE /v1/users/{name}", admin, nil, users.removeUser, nil},
		{"POST /v1/access/close", admin, nil, users.closeAccess, nil},
		{"POST /v1/login", public, nil, logins.login, nil},
		{"DELETE /v1/login", public, nil, logins.logout, nil},
		{"POST /v1/login/link", anyUser, nil, logins.serveLoginLink, nil},
		{"GET /v1/overview", mayRead, nil, s.auth.onceCaughtUp(s.serveOverview), search},
		{"GET /v1/activity", anyUser, nil, s.auth.onceCaughtUp(s.asReport(s.serveActivity)), nil},
		{"GET /", public, nil, serveFile, nil},
		{"GET /web/{file}", public, nil, serveFile, nil},
	}
}

// clusterRoutes are for operators and their tools, and for both kinds of stream.
func (s *Server) clusterRoutes() []route {
	status := &statusHandler{&s.config, s.executor}
	maintenance := &adminHandler{&s.config}
	profiles := &profileHandler{s}
	members := &memberHandler{&s.config}
	authority := &authorityHandler{&s.config}
	events := &eventHandler{Server: s}
	return []route{
		{"GET /v1/status", anyUser, nil, s.asReport(status.serveStatus), nil},
		{"GET /v1/voters", anyUser, s.voters.getVoters, nil, nil},
		{"GET /v1/leader", anyUser, nil, status.serveLeader, nil},
		{"POST /v1/leader/transfer", admin, nil, maintenance.transferLeadership, nil},
		{"GET /v1/snapshot", admin, nil, limited(s.limits.Backups, maintenance.serveBackup), nil},
		{"POST /v1/snapshot/saved", admin, nil, maintenance.noteBackup, nil},
		{"GET /v1/profile/{kind}", admin, nil, profiles.serveProfile, []string{"seconds", "node"}},
		{"POST /v1/thaw", admin, nil, maintenance.thaw, nil},
		{"POST /v1/upgrade/finish", admin, nil, maintenance.finishUpgrade, nil},
		{"POST /v1/restart", viaSocket, nil, maintenance.restart, nil},
		{"GET /v1/members", viaSocket, nil, members.listMembers, nil},
		{"POST /v1/members/invite", viaSocket, nil, members.inviteMember, nil},
		{"POST /v1/members/remove", viaSocket, nil, members.removeMembers, nil},
		{"POST /v1/members/replace", viaSocket, nil, members.replaceMember, nil},
		{"GET /v1/ca", anyUser, nil, authority.serveOriginal, nil},
		{"GET /v1/ca/constrained", anyUser, nil, s.asReport(authority.serveConstrained), nil},
		{"GET /v1/events", mayRead, nil, s.auth.onceCaughtUp(events.serveEvents), []string{"prefix", "kind"}},
		{"GET /v1/stream", anyUser, nil, s.openStream, nil},
		{"GET /v1/openapi.yaml", anyUser, nil, serveOpenAPI, nil},
		{"GET /livez", public, nil, status.serveLive, nil},
		{"GET /readyz", public, nil, s.asReport(status.serveReady), nil},
		{"GET /leader", public, nil, status.serveIsLeader, nil},
		{"GET /metrics", anyUser, nil, s.asReport(serveMetrics), nil},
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

// asReport puts a handler that describes the node or the cluster under the limit for reports.
func (s *Server) asReport(serve handler) handler { return limited(s.limits.Reports, serve) }

// limited returns a handler that holds one unit of limit while serve runs.
func limited(limit *admission.Limit, serve handler) handler {
	return func(x *exchange, r *request) *api.Problem {
		permit, p := limit.Acquire(x.r.Context(), &x.who, 1)
		if p != nil {
			return p
		}
		defer permit.Release()
		return serve(x, r)
	}
}
