package httpapi

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/usertoken"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/problem"
	"lockd/web"
)

// serveFile serves the web page. Its files are public: all that it shows comes from the API.
func serveFile(x *exchange, r *request) *api.Problem {
	content, contentType, found := web.File(cmp.Or(r.arg, web.Index))
	if !found {
		return unknownPath(x.r.URL.Path)
	}
	x.w.Header().Set("Content-Security-Policy", web.Policy)
	x.w.Header().Set("X-Content-Type-Options", "nosniff")
	x.w.Header().Set("Referrer-Policy", "same-origin")
	return x.write(http.StatusOK, 0, contentType, content)
}

// loginHandler signs browsers in and out.
type loginHandler struct {
	auth  *authenticator
	codes loginCodes
}

// setCookie keeps a token until the browser ends. An empty token deletes the cookie. It has no Path, so
// that browsers send it below /v1, also behind a proxy that adds a prefix.
func (h *loginHandler) setCookie(x *exchange, token string) {
	cookie := &http.Cookie{
		Name: h.auth.cookieName(), Value: token, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: x.r.TLS != nil || strings.HasPrefix(x.r.Header.Get("Origin"), "https:"),
	}
	if token == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(x.w, cookie)
}

func (h *loginHandler) login(x *exchange, r *request) *api.Problem {
	var b api.Login
	if r.read(&b); (b.Token == "") == (b.Code == "") {
		r.refuseField("token", "or code is needed; send one of the two")
	}
	token := strings.TrimSpace(b.Token)
	if r.problem == nil && b.Code != "" {
		if token = h.codes.redeem(b.Code, time.Now()); token == "" {
			r.refuse(api.NewProblem(api.CodeUnauthenticated, "this link was used before or is older than a minute; "+
				"run `lockctl ui` again, or sign in with your token"))
		}
	}
	if r.problem == nil {
		r.problem = h.auth.identify(x, token)
	}
	if r.problem != nil {
		return r.problem
	}
	h.setCookie(x, token)
	return x.done("signed in as %s", problem.UserName(x.who.User))
}

func (h *loginHandler) logout(x *exchange, _ *request) *api.Problem {
	h.setCookie(x, "")
	return x.done("signed out")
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
	// A cookie gets no code: a script in the page could otherwise pass the token on.
	if token := tokenOf(x.r); strings.HasPrefix(token, usertoken.Prefix) {
		link += "#code=" + h.codes.issue(x.who.User, token, time.Now())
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
	user  gate.User
	token string
	until time.Time
}

func (l *loginCodes) issue(user gate.User, token string, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.codes, func(_ string, c loginCode) bool { return c.user == user || now.After(c.until) })
	code := rand.Text()
	l.codes[code] = loginCode{user, token, now.Add(loginCodeLasts)}
	return code
}

// redeem returns the token of a code, once. Otherwise it returns "".
func (l *loginCodes) redeem(code string, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.codes[code]
	delete(l.codes, code)
	if now.After(c.until) {
		return ""
	}
	return c.token
}

// programOf returns the User-Agent of a request. For the node's own page it returns a name that says more
// than the "Mozilla/5.0" with which every browser begins.
func programOf(r *http.Request) string {
	if r.Header.Get("Sec-Fetch-Site") == "same-origin" {
		return "lockd-page"
	}
	return r.UserAgent()
}
