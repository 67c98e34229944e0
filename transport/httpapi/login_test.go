package httpapi_test

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/transport/httpapi"
	"lockd/transport/httpapi/internal/signin"
)

// A page is a browser that has signed in.
type page struct {
	h           *harness
	cookie, key string
}

func (h *harness) signIn(login string) page {
	h.t.Helper()
	var signedIn api.SignedIn
	answer := h.post("/v1/login", login).is(200).read(&signedIn)
	cookie, _, _ := strings.Cut(answer.header.Get("Set-Cookie"), ";")
	time.Sleep(time.Millisecond) // sign-ins of one millisecond end together
	return page{h, cookie, signedIn.PageKey}
}

func (h *harness) signInAs(user *harness) page { return h.signIn(`{"token":"` + user.token + `"}`) }

func (p page) call(ctx context.Context, method, path string, fields ...string) *answer {
	p.h.t.Helper()
	return p.h.call(ctx, method, path, "", append(fields, "Cookie", p.cookie, api.HeaderPageKey, p.key)...)
}

func (p page) look() *answer    { return p.call(p.h.t.Context(), http.MethodGet, "/v1/access") }
func (p page) signOut() *answer { return p.call(p.h.t.Context(), http.MethodDelete, "/v1/login") }

func TestACodeSignsInOnceAndForAMinute(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		ann := h.user("ann", "read *")
		newLogin := func() string {
			var link api.LoginLink
			ann.post("/v1/login/link", "").is(200).read(&link)
			return `{"code":"` + strings.TrimPrefix(link.URL, "http://example.com/#code=") + `"}`
		}
		login := newLogin()
		time.Sleep(59 * time.Second)
		h.signIn(login).look().is(200).shows(`"user":"ann"`)
		h.post("/v1/login", login).is(401)
		login = newLogin()
		time.Sleep(61 * time.Second)
		h.post("/v1/login", login).is(401)
		login = newLogin()
		h.rotate("ann", `{"now":true}`)
		h.post("/v1/login", login).is(401)
		h.local(http.MethodPost, "/v1/login/link", "").is(403).shows("lockctl user add")
	})
}

func TestASignInCountsForTheNodesOwnPageOnly(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann := h.user("ann", "admin")
		p := h.signInAs(ann)
		ask := func(method, path, site string) *answer {
			return p.call(t.Context(), method, path, "Sec-Fetch-Site", site)
		}
		ask(http.MethodGet, "/v1/locks", "same-origin").is(200)
		ask(http.MethodGet, "/v1/locks", "same-site").is(401)
		ask(http.MethodDelete, "/v1/runs/r", "same-site").is(403)
		ask(http.MethodGet, "/v1/stream", "same-origin").is(401)
		ask(http.MethodPost, "/v1/login/link", "same-origin").shows(`"http://example.com/"`)
		cookie := h.post("https://n1/v1/login", `{"token":"`+ann.token+`"}`).is(200).header.Get("Set-Cookie")
		if !strings.HasSuffix(cookie, "; HttpOnly; Secure; SameSite=Strict") {
			t.Errorf("over TLS the cookie is %q", cookie)
		}
		policy := h.get("/").is(200).header.Get("Content-Security-Policy")
		if !strings.HasPrefix(policy, "default-src 'none'") {
			t.Errorf("the policy is %q", policy)
		}
	})
}

func TestACookieAloneIsWorthNothing(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann, _ := h.user("ann", "read *"), h.user("boss", "admin")
		p, other := h.signInAs(ann), h.signInAs(ann)
		name, value, _ := strings.Cut(p.cookie, "=")
		otherName, _, _ := strings.Cut(other.cookie, "=")
		if strings.Contains(p.cookie+p.key, ann.token[len(ann.token)-16:]) || strings.Contains(p.cookie, p.key) {
			t.Errorf("the cookie %q gives a secret away", p.cookie)
		}
		for what, copied := range map[string]page{
			"no key":            {h, p.cookie, ""},
			"no cookie":         {h, "", p.key},
			"another key":       {h, otherName + "=" + value, other.key},
			"another user":      {h, strings.Replace(p.cookie, "ann#1", "boss#2", 1), p.key},
			"the token in it":   {h, name + "=" + ann.token, p.key},
			"a cookie of 0.9.0": {h, "lockd_c1=" + ann.token, ""},
		} {
			if got := copied.look(); got.status != http.StatusUnauthorized {
				t.Errorf("%s: status %d", what, got.status)
			}
		}
		h.call(t.Context(), http.MethodGet, "/v1/access", "", "Authorization", "Bearer "+value).is(401)
		h.post("/v1/login", `{"token":"`+value+`"}`).is(401)
		p.look().is(200)
	})
}

func TestASignInEndsWithItsEventStream(t *testing.T) {
	for want, end := range map[string]func(*harness, page){
		"signed out": func(_ *harness, p page) { p.signOut().is(200) },
		"12 hours":   func(*harness, page) { time.Sleep(2 * time.Minute) },
		"replaced":   func(h *harness, _ page) { h.post("/v1/users/ann/rotate", `{"now":true}`).is(200) },
		"removed":    func(h *harness, _ page) { h.delete("/v1/users/ann").is(200) },
	} {
		t.Run(want, func(t *testing.T) {
			var skipped time.Duration
			ahead := func(c *httpapi.Config) { c.Clock = func() time.Time { return time.Now().Add(skipped) } }
			withConfig(t, ahead, func(t *testing.T, h *harness) {
				p := h.signInAs(h.with(h.post("/v1/users", `{"name":"ann","allow":["read *"]}`)))
				skipped = 12*time.Hour - time.Minute
				p.look().is(200)
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
				defer cancel()
				events := make(chan *answer, 1)
				go func() { events <- p.call(ctx, http.MethodGet, "/v1/events") }()
				synctest.Wait()
				end(h, p)
				p.look().is(401).shows(want)
				(<-events).shows(want)
			})
		})
	}
}

func TestASignOutEndsNoOtherSignInUnlessThereAreTooMany(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		ann := h.user("ann", "read *")
		first, stays := h.signInAs(ann), h.signInAs(ann)
		first.signOut().is(200)
		for range access.MaxSignOuts - 1 {
			h.signInAs(ann).signOut().is(200)
		}
		stays.look().is(200)
		h.signInAs(ann).signOut().is(200)
		first.look().is(401)
	})
}

func TestASignInOutlastsARotationOfTheClusterKeyButNotItsOwnKey(t *testing.T) {
	keys := [][]byte{[]byte("old")}
	withKeys := func(c *httpapi.Config) { c.SignInKeys = func() [][]byte { return keys } }
	withConfig(t, withKeys, func(_ *testing.T, h *harness) {
		p := h.signInAs(h.with(h.post("/v1/users", `{"name":"ann","allow":[]}`)))
		keys = [][]byte{[]byte("new"), []byte("old")}
		p.look().shows(`"user":"ann"`)
		keys = keys[:1]
		p.look().shows(`"user":"nobody"`)
	})
}

// levelled is a node that claims a level.
type levelled struct {
	*cluster.Node
	level *uint32
}

func (n levelled) Level() uint32 { return *n.level }

// starting is a node that shows an old registry until it has caught up.
type starting struct {
	*cluster.Node
	old *atomic.Pointer[access.Registry]
}

func (n starting) Users() *access.Registry { return cmp.Or(n.old.Load(), n.Node.Users()) }

func (n starting) Stale() (*gate.View, uint64, time.Duration, bool) {
	view, index, age, _ := n.Node.Stale()
	return view, index, age, n.old.Load() == nil
}

func (n starting) CatchUp(ctx context.Context) error {
	n.old.Store(nil)
	return n.Node.CatchUp(ctx)
}

func TestAStartingNodeKnowsOfASignOutElsewhere(t *testing.T) {
	old := new(atomic.Pointer[access.Registry])
	withWrappedNode(t, func(n *cluster.Node) httpapi.Node { return starting{n, old} }, func(t *testing.T, h *harness) {
		signedInAt := time.Now()
		p := h.signInAs(h.with(h.post("/v1/users", `{"name":"ann","allow":["read *"]}`)))
		before := h.node.Users()
		op := &access.SignOut{User: before.ByName("ann").ID(), SignIn: uint64(signedInAt.Add(signin.Lasts).UnixMilli())}
		if _, err := h.node.ChangeUsers(t.Context(), &access.Command{Caller: gate.Caller{User: access.Root}, Op: op}); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"/v1/locks", "/v1/overview", "/v1/status"} {
			old.Store(before)
			p.call(t.Context(), http.MethodGet, path).is(401)
		}
	})
}
