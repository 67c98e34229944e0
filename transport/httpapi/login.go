package httpapi

import (
	"context"
	"crypto/rand"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/signin"
)

// loginHandler signs browsers in and out. Package signin explains the cookie.
type loginHandler struct {
	auth  *authenticator
	codes loginCodes
	// draining is done when the server stops.
	draining context.Context
	// repeating lets one sign-out at a time wait for a quorum.
	repeating sync.Mutex
}

// signOutPause is short, because the other nodes accept the cookie from the return of the quorum until the next try.
const signOutPause = 100 * time.Millisecond

func (h *loginHandler) login(x *exchange, r *request) *api.Problem {
	var b api.Login
	if r.read(&b); (b.Token == "") == (b.Code == "") {
		r.refuseField("token", "or code is needed; send one of the two")
	}
	if r.problem != nil {
		return r.problem
	}
	if p := h.identify(x, b); p != nil {
		return p
	}
	until := h.auth.now() + gate.Wall(signin.Lasts.Milliseconds())
	cookie, pageKey := h.auth.cookies().Issue(x.r, signin.Ticket{Token: access.TokenOf(x.who.Caller), Until: until})
	h.deleteCookie(x)
	http.SetCookie(x.w, cookie)
	return x.ok(api.SignedIn{Detail: "signed in as " + problem.UserName(x.who.User), PageKey: pageKey})
}

// identify makes the user of a token or a code the caller.
func (h *loginHandler) identify(x *exchange, b api.Login) *api.Problem {
	if b.Code == "" {
		return h.auth.identify(x, strings.TrimSpace(b.Token))
	}
	token, found := h.codes.redeem(b.Code, time.Now())
	if !found {
		return api.NewProblem(api.CodeUnauthenticated, "this link was used before or is older than a minute; "+
			"run `lockctl ui` again, or sign in with your token")
	}
	return h.auth.check(x, func(users *access.Registry) *api.Problem { return h.auth.accept(x, users, token) })
}

func (h *loginHandler) deleteCookie(x *exchange) {
	if cookie := h.auth.cookies().Deletion(x.r); cookie != nil {
		http.SetCookie(x.w, cookie)
	}
}

// logout deletes the cookie. This node refuses copies of it at once. The others learn of that through the log.
func (h *loginHandler) logout(x *exchange, _ *request) *api.Problem {
	h.deleteCookie(x)
	ticket, found := h.auth.cookies().Read(x.r)
	if !found || ticket.Until <= h.auth.now() {
		return x.done("signed out")
	}
	isNew := h.auth.signedOut.Add(ticket, h.auth.now())
	p := h.auth.catchUp(x)
	if p == nil {
		p = h.recordSignOut(x.r.Context(), ticket)
	}
	if p == nil {
		return x.done("signed out")
	}
	if isNew { // the browser has forgotten the sign-in, so it cannot ask again
		go h.repeatSignOut(ticket)
	}
	return api.NewProblem(api.CodeOutcomeUnknown, "this node refuses the sign-in, and tells the others when it can")
}

func (h *loginHandler) recordSignOut(ctx context.Context, ticket signin.Ticket) *api.Problem {
	if h.auth.Node.Users().IsSignedOut(ticket.Token.User, ticket.ID()) {
		return nil
	}
	op := &access.SignOut{User: ticket.Token.User, SignIn: ticket.ID()}
	cmd := &access.Command{Caller: gate.Caller{User: access.Root}, Op: op}
	if _, err := h.auth.Node.ChangeUsers(ctx, cmd); err != nil {
		return operation.NodeProblem(err, nil)
	}
	_ = h.auth.Node.CatchUp(ctx) // so that the next request here is refused; it soon is anyway
	return nil
}

// repeatSignOut tries until the log has the sign-out, the ticket has expired, or the server stops.
func (h *loginHandler) repeatSignOut(ticket signin.Ticket) {
	h.repeating.Lock()
	defer h.repeating.Unlock()
	for ticket.Until > h.auth.now() && h.recordSignOut(h.draining, ticket) != nil {
		if !chans.Sleep(h.draining, signOutPause) {
			return
		}
	}
}

// serveLoginLink answers with a link to this very node, because no other knows the code.
func (h *loginHandler) serveLoginLink(x *exchange, r *request) *api.Problem {
	if r.readOptional(new(struct{})); x.who.User == access.Root {
		r.refuse(problem.ForbiddenTo(x.who.User,
			"root has no token, and the web page needs one; add a user, for example with "+
				"`lockctl user add ann --allow 'read *' --file ann.lockd`, "+
				"and run `lockctl ui --credentials ann.lockd`"))
	}
	if r.problem != nil {
		return r.problem
	}
	link := "http://" + x.r.Host + "/"
	switch {
	case admission.IsLocal(x.r), x.r.Header.Get("X-Forwarded-For") != "":
		link = h.auth.ClientURL + "/"
	case x.r.TLS != nil:
		link = "https://" + x.r.Host + "/"
	}
	// A sign-in gets no code, with which it could outlast its hours and its sign-out.
	if x.who.User != gate.Nobody && x.ticket == nil {
		link += "#code=" + h.codes.issue(access.TokenOf(x.who.Caller), time.Now())
	}
	return x.ok(api.LoginLink{URL: link})
}

// loginCodes stand for tokens in links, which other users of a machine may see in the list of processes
// and which stay in a browser's history. Each user has one code at most.
type loginCodes struct {
	mu    sync.Mutex
	codes map[string]loginCode
}

type loginCode struct {
	token access.Token
	until time.Time
}

func (l *loginCodes) issue(token access.Token, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.codes, func(_ string, c loginCode) bool {
		return c.token.User == token.User || now.After(c.until)
	})
	code := rand.Text()
	l.codes[code] = loginCode{token, now.Add(loginCodeLasts)}
	return code
}

// redeem returns the token of a code, once.
func (l *loginCodes) redeem(code string, now time.Time) (token access.Token, found bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.codes[code]
	delete(l.codes, code)
	return c.token, !now.After(c.until)
}
