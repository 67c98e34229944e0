package httpapi

import (
	"cmp"
	"net/http"
	"strings"
	"sync"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/usertoken"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// right is what a route needs of its caller (rule 16). This node finds out who the caller is. For
// commands, queries and keepalives, the lock table and the leader then decide: this node's own
// registry of users may be behind. So admit treats owner, mayRead, mayLock and mayBreak like anyUser, and a
// handler that answers by itself must check the rule with exchange.check.
type right int

const (
	// public needs no token.
	public right = iota + 1
	// anyUser needs a token.
	anyUser
	// owner acts on the caller's own runs and sessions, and needs no rule.
	owner
	// mayRead needs read on the name that it asks for. A list shows the names that the caller may read.
	mayRead
	mayLock
	mayBreak
	admin
	// viaSocket is for Root alone.
	viaSocket
)

// An accessCheck returns the problem of a request that the registry does not allow.
type accessCheck func(*access.Registry) *api.Problem

// admit sets x.who, and returns the problem of a caller who cannot have the right.
func (x *exchange) admit(need right) *api.Problem {
	x.who = x.s.limits.ClientOf(x.r)
	if need != public {
		if p := x.authenticate(need); p != nil {
			return p
		}
	}
	switch {
	case need == viaSocket && x.who.User != access.Root:
		return notLocal(x.s.config.Socket)
	case need == admin && x.who.User != access.Root:
		// An admin who was removed a moment ago must not act through a node that is behind.
		return cmp.Or(x.catchUp(), problem.CheckRule(x.s.node.Users(), x.who.Caller, access.Admin, gate.Name{}))
	}
	return nil
}

// authenticate finds the user of the request's token.
func (x *exchange) authenticate(need right) *api.Problem {
	token := tokenOf(x.r)
	if !strings.HasPrefix(token, usertoken.Prefix) {
		token = cmp.Or(x.cookieToken(), token)
	}
	if !strings.HasPrefix(token, usertoken.Prefix) { // any other token may be meant for a proxy
		switch isOpen := !x.s.config.RequireToken && x.s.node.Users().Accepts(gate.Caller{}); {
		// In an open cluster, a run is the same through the socket and through the port.
		case admission.IsLocal(x.r) && (!isOpen || need == admin || need == viaSocket):
			x.who.User = access.Root
			return nil
		case isOpen:
			return nil
		case token == "":
			return problem.Unauthenticated(gate.Nobody)
		}
	}
	return x.identify(token)
}

// identify makes the user of a token the caller.
func (x *exchange) identify(token string) *api.Problem {
	hash, err := usertoken.Hash(token)
	if err != nil {
		return api.NewProblem(api.CodeUnauthenticated, err.Error())
	}
	return x.check(func(users *access.Registry) *api.Problem {
		caller, found := users.ByToken(hash)
		if !found {
			return problem.UnknownToken()
		}
		x.who.User, x.who.Serial = caller.User, caller.Serial
		return nil
	})
}

// tokenOf returns the bearer token (RFC 6750) or the Basic password (RFC 7617), or "".
func tokenOf(r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	_, password, _ := r.BasicAuth()
	return strings.TrimSpace(password)
}

// check refuses a request only after this node has caught up with the leader, because a follower
// learns of a new token or rule some milliseconds after the admin.
func (x *exchange) check(allowed accessCheck) *api.Problem {
	if allowed(x.s.node.Users()) == nil {
		return nil
	}
	return cmp.Or(x.catchUp(), allowed(x.s.node.Users()))
}

// catchUp makes this node's registry of users as new as the leader's.
func (x *exchange) catchUp() *api.Problem {
	limit := x.s.limits.AdminChecks
	if x.who.User == gate.Nobody {
		limit = x.s.limits.TokenChecks
	}
	permit, p := limit.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		return p
	}
	defer permit.Release()
	if err := x.s.node.CatchUp(x.r.Context()); err != nil {
		return operation.NodeProblem(err, nil)
	}
	return nil
}

// watchCaller calls revoked when the caller's API token is no longer valid. The caller must call stop.
func (s *Server) watchCaller(caller gate.Caller, revoked func()) (stop func()) {
	isValid := func(users *access.Registry) *api.Problem { return problem.CheckCaller(users, caller) }
	return s.watchAccess(isValid, func(*api.Problem) { revoked() })
}

// watchAccess calls revoke when the registry no longer allows a request that lasts. The caller must
// call stop.
func (s *Server) watchAccess(allowed accessCheck, revoke func(*api.Problem)) (stop func()) {
	stopped := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			changed := s.node.UsersChanged()
			if p := allowed(s.node.Users()); p != nil {
				revoke(p)
				return
			}
			select {
			case <-changed:
			case <-stopped:
				return
			}
		}
	})
	return func() {
		close(stopped)
		watching.Wait()
	}
}

func notLocal(socket string) *api.Problem {
	return api.NewProblem(api.CodeForbidden, "this works only through the Unix socket of a node; on the node's machine, as root or the user of lockd, "+
		"use lockctl with --addr unix:"+cmp.Or(socket, "PATH"))
}
