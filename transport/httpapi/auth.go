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
// registry of users may be behind. So admit treats owner, mayRead, mayLock and mayBreak like
// anyUser, and a handler that answers by itself must check the rule with authenticator.check.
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

// authenticator finds out who sends a request, from this node's registry of users.
type authenticator struct {
	*Config
	limits *admission.Limits
	owners tokenOwners
}

// admit sets the user of x.who, and returns the problem of a caller who cannot have the right.
func (a *authenticator) admit(x *exchange, need right) *api.Problem {
	if need != public {
		a.owners.learn(a.Node.Users())
		if p := a.authenticate(x, need); p != nil {
			return p
		}
	}
	switch {
	case need == viaSocket && x.who.User != access.Root:
		return notLocal(a.Socket)
	case need == admin && x.who.User != access.Root:
		// An admin who was removed a moment ago must not act through a node that is behind.
		return cmp.Or(a.catchUp(x), problem.CheckRule(a.Node.Users(), x.who.Caller, access.Admin, gate.Name{}))
	}
	return nil
}

// authenticate finds the user of the request's token.
func (a *authenticator) authenticate(x *exchange, need right) *api.Problem {
	token := tokenOf(x.r)
	if !strings.HasPrefix(token, usertoken.Prefix) {
		token = cmp.Or(a.cookieToken(x), token)
	}
	if !strings.HasPrefix(token, usertoken.Prefix) { // any other token may be meant for a proxy
		switch isOpen := !a.RequireToken && a.Node.Users().Accepts(gate.Caller{}); {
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
	return a.identify(x, token)
}

// identify makes the user of a token the caller.
func (a *authenticator) identify(x *exchange, token string) *api.Problem {
	hash, err := usertoken.Hash(token)
	if err != nil {
		return api.NewProblem(api.CodeUnauthenticated, err.Error())
	}
	return a.check(x, func(users *access.Registry) *api.Problem {
		caller, found := users.ByToken(hash)
		if !found {
			x.formerUser = a.owners.of(hash)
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
func (a *authenticator) check(x *exchange, allowed accessCheck) *api.Problem {
	if allowed(a.Node.Users()) == nil {
		return nil
	}
	return cmp.Or(a.catchUp(x), allowed(a.Node.Users()))
}

// catchUp makes this node's registry of users as new as the leader's.
func (a *authenticator) catchUp(x *exchange) *api.Problem {
	limit := a.limits.AdminChecks
	if x.who.User == gate.Nobody {
		limit = a.limits.TokenChecks
	}
	permit, p := limit.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		return p
	}
	defer permit.Release()
	if err := a.Node.CatchUp(x.r.Context()); err != nil {
		return operation.NodeProblem(err, nil)
	}
	return nil
}

// onceCaughtUp is for a handler that serves lock data from this node's own table. After a start, that
// table may be arbitrarily old, and so may the registry by which the caller was admitted.
func (a *authenticator) onceCaughtUp(serve handler) handler {
	return func(x *exchange, r *request) *api.Problem {
		if _, _, _, known := a.Node.Stale(); !known {
			switch p := a.catchUp(x); {
			case p != nil && p.Code == api.CodeNoLeader:
				return problem.NotCaughtUp()
			case p != nil:
				return p
			}
		}
		if p := problem.CheckCaller(a.Node.Users(), x.who.Caller); p != nil {
			return p
		}
		return serve(x, r)
	}
}

// watchAccess calls revoke when the registry no longer allows a request that lasts. The caller must
// call stop.
func (a *authenticator) watchAccess(allowed accessCheck, revoke func(*api.Problem)) (stop func()) {
	stopped := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			changed := a.Node.UsersChanged()
			if p := allowed(a.Node.Users()); p != nil {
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
	return api.NewProblem(api.CodeForbidden,
		"this works only through the Unix socket of a node; on the node's machine, as root or the user of lockd, "+
			"use lockctl with --addr unix:"+cmp.Or(socket, "PATH"))
}

// cookieName is the same on each node, because any of them may be behind a balancer. Clusters may share
// a host, and cookies ignore ports.
func (a *authenticator) cookieName() string { return "lockd_" + a.ClusterID }

// cookieToken returns the token that the node's own page has sent, or "". SameSite does not keep out a
// page on another port of the same host.
func (a *authenticator) cookieToken(x *exchange) string {
	cookie, err := x.r.Cookie(a.cookieName())
	if err != nil || !sameOrigin(x.r) {
		return ""
	}
	return cookie.Value
}
