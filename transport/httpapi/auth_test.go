package httpapi_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/transport/httpapi"
)

// withClosed runs the test against a closed cluster. h has no token.
func withClosed(t *testing.T, test func(t *testing.T, h *harness)) {
	withMembership(t, func(t *testing.T, h *harness) {
		h.post("/v1/access/close", "").is(200)
		test(t, h)
	})
}

// user adds a user and returns a harness with the token.
func (h *harness) user(name string, rules ...string) *harness {
	h.t.Helper()
	body, _ := api.Marshal(api.UserAdd{Name: name, Allow: rules})
	return h.with(h.local(http.MethodPost, "/v1/users", string(body)))
}

func (h *harness) with(issued *answer) *harness {
	var credentials api.Credentials
	issued.is(200).read(&credentials)
	user := *h
	user.token = credentials.Token
	return &user
}

func (h *harness) withdraw(user string) {
	h.local(http.MethodPost, "/v1/users/"+user+"/rules", `{"allow":["read nothing"]}`).is(200)
}

func (h *harness) acquire(fields string) *answer {
	h.t.Helper()
	return h.post("/v1/locks/acquire", lasting("{"+fields+"}"))
}

// lasting makes the body of an acquire ask for a persistent hold, unless it names a lifetime.
func lasting(body string) string {
	if regexp.MustCompile(`"(ttl|session|persistent|hold_for|extend)":`).MatchString(body) {
		return body
	}
	return `{"persistent":true,` + body[1:]
}

// shows fails the test unless the body has all of want, and not the word "secret".
func (a *answer) shows(want ...string) {
	a.t.Helper()
	body := string(a.body)
	if strings.Contains(body, "secret") || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(body, w) }) {
		a.t.Errorf("want %q and no secret: %s", want, body)
	}
}

func TestEveryRouteAnswersEachUserAsTheTableSays(t *testing.T) {
	table, err := os.ReadFile("testdata/rights.txt")
	if err != nil {
		t.Fatal(err)
	}
	var untested []string
	withNode(t, func(_ *testing.T, h *harness) { untested = h.server.Routes() })
	for line := range strings.Lines(string(table)) {
		words := append(strings.Fields(line), "")
		if words[0] == "#" {
			continue
		}
		route := words[0] + " " + words[1]
		untested = slices.DeleteFunc(untested, func(r string) bool { return r == route })
		for i, user := range []string{"nobody", "reader", "other", "locker", "breaker", "admin"} {
			want, _ := strconv.Atoi(words[2+i])
			for _, way := range []string{"http", "stream"} {
				t.Run(route+" "+user+" "+way, func(t *testing.T) {
					withClosed(t, func(_ *testing.T, h *harness) { h.checkRight(route, words[8], user, way, want) })
				})
			}
		}
	}
	if len(untested) > 0 {
		t.Errorf("add these routes to testdata/rights.txt: %q", untested)
	}
}

// checkRight checks one cell of testdata/rights.txt. Whatever the status, the users other and nobody
// must neither see nor change what locker holds, although they send the same client id.
func (h *harness) checkRight(route, body, user, way string, want int) {
	h = h.as(clientA)
	locker := h.user("locker", "lock prod/*", "lock key:prod/*")
	caller := map[string]*harness{
		"nobody": h, "reader": h.user("reader", "read *"), "other": h.user("other", "lock test"), "locker": locker,
		"breaker": h.user("breaker", "break prod", "break key:prod/*"), "admin": h.user("admin", "admin"),
	}[user]
	var session api.SessionOpened
	locker.post("/v1/sessions", `{"ttl":"1m","client":{"name":"secret"}}`).is(201).read(&session)
	locker.post("/v1/keys/acquire", `{"key":"prod/x","run_id":"r","session":"`+session.ID+`"}`).is(200)
	locker.acquire(`"ref":"prod/x","run_id":"r","session":"` + session.ID + `"`).is(200)

	fill := strings.NewReplacer("{id}", session.ID, "{name}", "locker", "{file}", "style.css", "{run_id}", "r", "{key...}", "prod/x", "{ref...}", "prod/x",
		"{base...}", "prod/limit/1", "{kind}", "heap").Replace
	method, path, _ := strings.Cut(fill(route), " ")
	if body = fill(body); strings.HasPrefix(body, "?") {
		query, rest, _ := strings.Cut(body, "|")
		path, body = path+query, rest
	}
	ctx, cancel := context.WithTimeout(h.t.Context(), 3*time.Second) // for the event stream
	defer cancel()
	got := &answer{t: h.t}
	switch {
	case way == "http":
		got = caller.call(ctx, method, path, body, "Fleet-Lock-Protocol", "true")
	case user == "nobody": // gets no stream at all
		_, refused, _ := websocket.Dial(ctx, "ws://n1/v1/stream", &websocket.DialOptions{HTTPClient: h.serve().client})
		got.status, want = refused.StatusCode, 401
	default:
		k := caller.serve().openStream()
		defer k.conn.CloseNow()
		k.send(fmt.Sprintf(`[{"id":1,"method":%q,"path":%q,"body":%s}]`, method, path, cmp.Or(body, "{}")))
		m := k.answer()
		if got.status, got.body = m.Status, m.Body; !h.server.StreamsCarry(route) {
			want = 404
		}
	}
	if got.is(want); (user == "other" || user == "nobody") && route != "GET /v1/openapi.yaml" {
		got.shows()
		var run api.RunState
		if locker.get("/v1/runs/r").is(200).read(&run); run.HoldCount != 2 {
			h.t.Errorf("locker is left with %+v", run)
		}
	}
}

func TestATokenWorksAsBearerAndAsBasicPassword(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		token := h.user("ci").token
		for header, want := range map[string]int{
			"bearer " + token: 200, "Basic " + base64.StdEncoding.EncodeToString([]byte("any:"+token)): 200,
			token: 401, "Bearer " + token[:50]: 401, "Bearer of-a-proxy": 401, "Bearer ": 401,
		} {
			got := h.call(t.Context(), http.MethodGet, "/v1/leader", "", "Authorization", header).is(want)
			if want == 401 && (got.header.Get("WWW-Authenticate") == "" || strings.Contains(string(got.body), token[:50])) {
				t.Errorf("%v: %s", got.header, got.body)
			}
		}
	})
}

func TestAnOpenClusterNeedsTokensOnAnExposedNode(t *testing.T) {
	withConfig(t, func(c *httpapi.Config) { c.RequireToken = true }, func(_ *testing.T, h *harness) {
		h.get("/v1/locks").problem(api.CodeUnauthenticated)
		h.user("ci", "read *").get("/v1/locks").is(200)
	})
}

func TestAUserWithoutTheRuleKeepsRepeatsAndReleases(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		ci := h.user("ci", "lock prod")
		session, second := ci.open("1m"), ci.open("1m")
		held := `"ref":"prod/x","mode":"shared","run_id":"r","session":"` + session + `"`
		refused := `"ref":"prod/y","run_id":"r","seq":2,"session":"` + session + `"`
		h.user("ann", "lock *").acquire(`"ref":"prod/y","run_id":"secret"`).is(200)
		ci.acquire(held + `,"seq":1`).is(200)
		ci.acquire(refused).is(409)
		h.withdraw("ci")
		ci.acquire(held + `,"seq":1`).is(200)
		ci.acquire(held).is(200)
		ci.acquire(refused).is(409).shows()
		ci.acquire(strings.Replace(held, "shared", "exclusive", 1)).is(403)
		ci.acquire(strings.Replace(held, session, second, 1)).is(403)
		ci.acquire(`"ref":"prod/x","mode":"shared","run_id":"r","ttl":"1h"`).is(403)
		ci.post("/v1/sessions/"+session+"/keepalive", "").is(200)
		ci.get("/v1/runs/r").shows("prod/x")
		ci.post("/v1/locks/release", `{"ref":"prod/x","run_id":"r","session":"`+session+`"}`).is(200)
		ci.acquire(held).is(403).shows("lock prod/x")
	})
}

func TestWhatLastsEndsWithItsTokenOrRule(t *testing.T) {
	for name, c := range map[string]struct {
		method, path, body string
		want               api.Code
	}{
		"rule":  {"POST", "/v1/users/ci/rules", `{"allow":["lock test"]}`, api.CodeForbidden},
		"token": {"POST", "/v1/users/ci/rotate", `{"now":true}`, api.CodeUnauthenticated},
		"user":  {"DELETE", "/v1/users/ci", "", api.CodeUnauthenticated},
	} {
		t.Run(name, func(t *testing.T) {
			withClosed(t, func(t *testing.T, h *harness) {
				ci, ann := h.user("ci", "lock prod"), h.user("ann", "lock *")
				ann.acquire(`"ref":"prod","run_id":"r"`).is(200)
				k, events := ci.serve().openStream(), ci.watch("?prefix=prod")
				defer k.conn.CloseNow()
				waiting := ci.later(t.Context(), "/v1/locks/acquire", `{"ref":"prod","run_id":"r","wait":"1h","ttl":"1h"}`)
				h.local(c.method, c.path, c.body).is(200)
				(<-waiting).problem(c.want)
				(<-events).shows("event: dropped", string(c.want))
				ann.get("/v1/locks/prod").shows(`"waiter_count":0`)
				if c.want == api.CodeUnauthenticated {
					k.ends(websocket.StatusPolicyViolation, "token")
					return
				}
				k.send(`[{"id":1,"method":"GET","path":"/v1/locks/prod"}]`)
				k.problem(1, api.CodeForbidden)
			})
		})
	}
}

// watch collects the events of the next five seconds.
func (h *harness) watch(query string) <-chan *answer {
	came := make(chan *answer, 1)
	go func() {
		ctx, cancel := context.WithTimeout(h.t.Context(), 5*time.Second)
		defer cancel()
		came <- h.call(ctx, http.MethodGet, "/v1/events"+query, "")
	}()
	synctest.Wait()
	return came
}

func TestAUserWhoIsAddedAgainOwnsNothing(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		former := h.user("ci", "lock *")
		session := former.open("2s")
		former.acquire(`"ref":"stays","run_id":"r"`).is(200)
		former.acquire(`"ref":"expires","run_id":"r","session":"` + session + `"`).is(200)
		h.local(http.MethodDelete, "/v1/users/ci", "").is(200)
		ci := h.user("ci", "lock *")
		time.Sleep(1500 * time.Millisecond)
		former.post("/v1/sessions/"+session+"/keepalive", "").is(401)
		ci.post("/v1/sessions/"+session+"/keepalive", "").is(403)
		time.Sleep(time.Second)
		ci.acquire(`"ref":"expires","run_id":"r"`).is(200)
		ci.acquire(`"ref":"stays","run_id":"r"`).problem(api.CodeOccupied)
		ci.post("/v1/locks/release", `{"ref":"stays","run_id":"r"}`).problem(api.CodeNotHeld)
	})
}

func TestReadsShowWhatCoversAReadableNameAndNoOtherName(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		ci, ann := h.user("ci", "lock prod/*"), h.user("ann", "admin")
		const waits = `,"wait":"1h","ttl":"1h","poll":"0s"`
		events := ci.watch("")
		ann.acquire(`"ref":"secret","run_id":"secret-1"`).is(200)
		ann.post("/v1/locks/break", `{"ref":"secret","token":1,"reason":"x"}`).is(200)
		ann.acquire(`"ref":"prod/b","run_id":"a"`).is(200)
		ann.post("/v1/locks/break", `{"ref":"prod/b","token":2,"reason":"stuck"}`).is(200)
		ci.get("/v1/breaks").shows(`"ref":"prod/b"`, `"by":{"user":"ann","address":"192.0.2.1","reason":"stuck"`)

		ci.acquire(`"ref":"prod/mine","run_id":"r"`).is(200)
		ann.acquire(`"refs":[{"ref":"prod"},{"ref":"secret"}],"run_id":"secret-2"`).is(200)
		ann.acquire(`"refs":[{"ref":"prod/a"},{"ref":"a-secret"}],"run_id":"a"`).is(200)
		ann.acquire(`"ref":"z-secret","run_id":"b"`).is(200)
		ann.acquire(`"refs":[{"ref":"prod/mine"},{"ref":"secret"}],"run_id":"b"` + waits).is(202)
		ann.acquire(`"ref":"z-secret","run_id":"a"` + waits).is(202)
		ann.acquire(`"ref":"prod","scope":"tree","run_id":"freeze","reason":"disks"` + waits).is(202)

		ci.get("/v1/locks/prod/mine").shows(`"blocked_by":["r"],"blocked_by_users":["ci"],"hidden":true`, `"waiting_above":[{"ref":"prod"`, "disks")
		ci.get("/v1/runs/a?user=ann").shows("prod/a", `"hidden":true`)
		ci.get("/v1/runs/b?user=ann").shows("prod/mine", `"hidden":true`)
		if p := ci.acquire(`"ref":"prod/a","run_id":"r"` + waits).problem(api.CodeDeadlock); !p.Hidden || p.Cycle != nil {
			h.t.Errorf("%+v", p)
		}
		(<-events).shows("prod/a", "freeze", `"by":"ann"`)
	})
}

func TestPagesSkipHiddenNames(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci, ann := h.user("ci", "read prod", "read prod/a", "read t*", "read key:z"), h.user("ann", "admin")
		for _, ref := range []string{"a", "prod", "prod-2", "prod/a", "prod/b/c", "production", "s", "test", "z"} {
			ann.acquire(`"run_id":"r","ref":"` + ref + `"`).is(200)
		}
		for _, path := range []string{"/v1/locks?", "/v1/runs/r?user=ann&"} {
			var got []string
			for after, more := "", true; more; more = after != "" {
				var page struct {
					Locks, Holds []struct{ Ref string }
					Next         string
				}
				if err := json.Unmarshal(ci.get(path+"limit=1&after="+after).is(200).body, &page); err != nil {
					t.Fatal(err)
				}
				got, after = append(got, append(page.Locks, page.Holds...)[0].Ref), page.Next
			}
			if want := []string{"prod", "prod/a", "prod/b/c", "test"}; !slices.Equal(got, want) {
				t.Errorf("%s lists %q, want %q", path, got, want)
			}
		}
	})
}

func TestOnlyAProxyCanSayWhereARequestCameFrom(t *testing.T) {
	for proxy, want := range map[string]string{"192.0.2.0/24": "198.51.100.7", "203.0.113.0/24": "192.0.2.1"} {
		withConfig(t, func(c *httpapi.Config) { c.Proxies = httpapi.Proxies{netip.MustParsePrefix(proxy)} }, func(t *testing.T, h *harness) {
			h.acquire(`"ref":"x","run_id":"r"`).is(200)
			h.call(t.Context(), "POST", "/v1/locks/break", `{"ref":"x","token":1,"reason":"x"}`, "X-Forwarded-For", "198.51.100.1, 198.51.100.7").is(200)
			h.get("/v1/breaks").shows(`"address":"` + want)
		})
	}
}

func TestATreeLockAboveIsSeenFromItsBeginningToItsEnd(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		ci, ann := h.user("ci", "read prod/api"), h.user("ann", "admin")
		events := ci.watch("")
		ann.acquire(`"refs":[{"ref":"prod","scope":"tree"},{"ref":"secret"}],"run_id":"freeze"`).is(200)
		ci.get("/v1/locks/prod/api").shows(`"covered_by":[{"ref":"prod"`)
		ci.get("/v1/runs/freeze?user=ann").shows(`"ref":"prod"`, `"hidden":true`)
		ci.get("/v1/runs/freeze?user=ann&after=ref:z").shows(`"hidden":true`) // or pages would spell out the name
		ann.post("/v1/locks/downgrade", `{"ref":"prod","scope":"node","run_id":"freeze"}`).is(200)
		(<-events).shows(`"scope":"tree"`, `"scope":"node"`)
	})
}

func TestInAnOpenClusterARunIsTheSameThroughTheSocket(t *testing.T) {
	withMembership(t, func(_ *testing.T, h *harness) {
		h.acquire(`"ref":"x","run_id":"me"`).is(200)
		h.local(http.MethodPost, "/v1/locks/release", `{"ref":"x","run_id":"me"}`).is(200)
	})
}

func TestNoUserIsAddedBeforeAllFoundersHaveJoined(t *testing.T) {
	withConfig(t, func(c *httpapi.Config) { c.Founders = 3 }, func(_ *testing.T, h *harness) {
		h.post("/v1/users", `{"name":"ann","allow":[]}`).is(503).shows("of the 3 members in initial-cluster")
		h.post("/v1/users", `{"name":"ann"}`).is(400)
	})
}
