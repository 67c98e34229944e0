package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/usertoken"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/signin"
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
	// signedOut has the sign-outs at this node, which the log may lack.
	signedOut signin.Ended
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
	if !strings.HasPrefix(token, usertoken.Prefix) { // any other token may be meant for a proxy
		if x.ticket = a.ticketOf(x); x.ticket != nil {
			// Without a leader, the page still shows the members.
			if p := a.catchUpOnce(x); p != nil && (need != anyUser || p.Code != api.CodeNoLeader) {
				return p
			}
			return a.check(x, func(users *access.Registry) *api.Problem {
				if p := a.checkTicket(users, x.ticket); p != nil {
					return p
				}
				return a.accept(x, users, x.ticket.Token)
			})
		}
		switch isOpen := !a.RequireToken && a.Node.Users().Accepts(gate.Caller{}); {
		// In an open cluster, a run is the same through the socket and through the port.
		case admission.IsLocal(x.r) && (!isOpen || need == admin || need == viaSocket):
			x.who.User = access.Root
			return nil
		case isOpen:
			return nil
		case token == "":
			return problem.NoToken()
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
		return a.accept(x, users, access.TokenOf(caller))
	})
}

// accept makes the user of a token the caller, if the token is still valid.
func (a *authenticator) accept(x *exchange, users *access.Registry, token access.Token) *api.Problem {
	caller := gate.Caller{User: token.User, Serial: token.Serial}
	if now := a.now(); !users.Accepts(caller) || users.LifeOf(token).HasExpired(now) {
		x.formerUser = token.User
		return problem.Unauthenticated(users, caller, now)
	}
	x.who.User, x.who.Serial = token.User, token.Serial
	a.Node.NoteUse(caller)
	return nil
}

func (a *authenticator) now() gate.Wall { return gate.Wall(a.Clock().UnixMilli()) }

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

// catchUpOnce is catchUp for a node that has not caught up since it started. Its table and its registry may be
// arbitrarily old.
func (a *authenticator) catchUpOnce(x *exchange) *api.Problem {
	if _, _, _, known := a.Node.Stale(); known {
		return nil
	}
	p := a.catchUp(x)
	if p != nil && p.Code == api.CodeNoLeader {
		return problem.NotCaughtUp()
	}
	return p
}

// onceCaughtUp is for a handler that serves lock data from this node's own table.
func (a *authenticator) onceCaughtUp(serve handler) handler {
	return func(x *exchange, r *request) *api.Problem {
		if p := a.catchUpOnce(x); p != nil {
			return p
		}
		users := a.Node.Users()
		if p := cmp.Or(a.checkTicket(users, x.ticket), problem.CheckCaller(users, x.who.Caller)); p != nil {
			return p
		}
		return serve(x, r)
	}
}

// watchAccess calls revoke when the registry no longer allows a request that lasts. Until then, it counts as a use of
// the token. The caller must call stop.
func (a *authenticator) watchAccess(who gate.Caller, allowed accessCheck, revoke func(*api.Problem)) (stop func()) {
	stopped := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		var tick <-chan time.Time
		if who.User != gate.Nobody {
			tick = time.Tick(accessCheckInterval)
		}
		for {
			changed := a.Node.UsersChanged()
			if p := allowed(a.Node.Users()); p != nil {
				revoke(p)
				return
			}
			select {
			case <-changed:
			case <-tick:
				a.Node.NoteUse(who)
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

func (a *authenticator) cookies() signin.Cookies {
	return signin.Cookies{Scope: a.ClusterID, Keys: a.SignInKeys}
}

// ticketOf returns the sign-in that the node's own page has sent, or nil. The page opens no stream, which would not
// notice the end of a sign-in.
func (a *authenticator) ticketOf(x *exchange) *signin.Ticket {
	if x.r.Header[api.HeaderPageKey] == nil { // most requests
		return nil
	}
	ticket, found := a.cookies().Read(x.r)
	if !found || !sameOrigin(x.r) || x.route == "GET /v1/stream" {
		return nil
	}
	return new(ticket)
}

// checkTicket returns the problem of a sign-in that has ended. t may be nil.
func (a *authenticator) checkTicket(users *access.Registry, t *signin.Ticket) *api.Problem {
	switch {
	case t == nil:
		return nil
	case t.Until <= a.now():
		return api.NewProblem(api.CodeUnauthenticated,
			fmt.Sprintf("a sign-in lasts %v hours, and this one has expired; sign in again", signin.Lasts.Hours()))
	case users.IsSignedOut(t.Token.User, t.ID()) || a.signedOut.Has(*t):
		return api.NewProblem(api.CodeUnauthenticated, "you have signed out; sign in again")
	}
	return nil
}
