package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockd/api"
)

// overview returns each name with its waiting requests and the references below it.
func (h *harness) overview(query string) string {
	var page api.Overview
	h.get("/v1/overview?" + query).is(200).read(&page)
	text := fmt.Sprint(page.Total)
	if page.Partial {
		text += "+"
	}
	for _, n := range page.Names {
		text += fmt.Sprintf(" %s:%d:%d:%d", n.Key+n.Ref, n.HolderCount, n.WaiterCount+n.WaitingBelow, n.Below)
	}
	return text
}

func TestAnOverviewSearchesAndSorts(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock *")
		for i, fields := range []string{`"old"`, `"prod/db","scope":"tree"`, `"prod/api"`, `"prod/db/x","reason":"Vacuum"`, `"prod/api"`, `"prod/api"`} {
			ci.acquire(fmt.Sprintf(`"run_id":"run-%d","ttl":"1h","wait":"1h","poll":"0s","ref":%s`, i, fields))
			time.Sleep(time.Second)
		}
		ci.post("/v1/keys/acquire", `{"key":"prod/k","run_id":"r"}`).is(200)
		for query, want := range map[string]string{
			"":                            "5 prod/api:1:2:0 prod/db:1:1:1 prod/db/x:0:1:0 old:1:0:0 prod/k:1:0:0",
			"order=oldest&limit=2&skip=1": "5 prod/db:1:1:1 prod/api:1:2:0",
			"order=waiting&limit=1":       "5 prod/db/x:0:1:0",
			"skip=9":                      "5",
			"search=vACUUM":               "1 prod/db/x:0:1:0",
			"search=run-5":                "1 prod/api:1:2:0",
			"order=tree":                  "3 old:1:0:0 prod:0:3:3 prod/k:1:0:0",
			"order=tree&prefix=prod/":     "2 prod/api:1:2:0 prod/db:1:1:1",
		} {
			if got := ci.overview(query); got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
		if got, want := h.user("ann", "read prod/api").overview("order=tree"), "1 prod:0:2:1"; got != want {
			t.Errorf("a reader of one name gets %s, want %s", got, want)
		}
		ci.get("/v1/overview?order=best").is(400)
		ci.get("/v1/overview?skip=-1").is(400)
	})
}

func TestAnOverviewOfALargeTableHasWhatIsContendedOrNamed(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock *")
		for i := range 500 {
			var refs []string
			for j := range api.MaxRefs {
				refs = append(refs, fmt.Sprintf(`{"ref":"a/%d/%d"}`, i, j))
			}
			ci.acquire(`"run_id":"r","refs":[` + strings.Join(refs, ",") + `]`).is(200)
		}
		ci.acquire(`"run_id":"r","refs":[{"ref":"y"},{"ref":"z"}]`).is(200)
		ci.acquire(`"run_id":"s","ref":"y","ttl":"1h","wait":"1h","poll":"0s"`).is(202)
		got := ci.overview("limit=1") + ", " + ci.overview("search=z") + ", " + h.user("ann", "read z").overview("")
		if want := "30001+ y:1:1:0, 1+ z:1:0:0, 1 z:1:0:0"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestACodeSignsInOnceAndForAMinute(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann := h.user("ann", "read *")
		newLogin := func() string {
			var link api.LoginLink
			ann.post("/v1/login/link", "").is(200).read(&link)
			return `{"code":"` + strings.TrimPrefix(link.URL, "http://example.com/#code=") + `"}`
		}
		login := newLogin()
		time.Sleep(59 * time.Second)
		if got, want := h.post("/v1/login", login).is(200).header.Get("Set-Cookie"), "lockd_n1="+ann.token+"; HttpOnly; SameSite=Strict"; got != want {
			t.Errorf("the cookie is %q, want %q", got, want)
		}
		h.post("/v1/login", login).is(401)
		login = newLogin()
		time.Sleep(61 * time.Second)
		h.post("/v1/login", login).is(401)
		h.local(http.MethodPost, "/v1/login/link", "").is(403).shows("lockctl user add")
	})
}

func TestTheCookieCountsForTheNodesOwnPageOnly(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		token := h.user("ann", "admin").token
		ask := func(method, path, site string) *answer {
			return h.call(t.Context(), method, path, "", "Cookie", "lockd_n1="+token, "Sec-Fetch-Site", site)
		}
		ask(http.MethodGet, "/v1/locks", "same-origin").is(200)
		ask(http.MethodGet, "/v1/locks", "same-site").is(401)
		ask(http.MethodDelete, "/v1/runs/r", "same-site").is(403)
		ask(http.MethodPost, "/v1/login/link", "same-origin").shows(`"http://example.com/"`)
		if cookie := h.post("https://n1/v1/login", `{"token":"`+token+`"}`).is(200).header.Get("Set-Cookie"); !strings.Contains(cookie, "; Secure") {
			t.Errorf("over TLS the cookie is %q", cookie)
		}
		if policy := h.get("/").is(200).header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") {
			t.Errorf("the policy is %q", policy)
		}
	})
}
