package httpapi_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"lockd/api"
)

func (h *harness) userUntil(name, expiry string) *harness {
	return h.with(h.local(http.MethodPost, "/v1/users", `{"name":"`+name+`","allow":["lock *"],`+expiry+`}`))
}

func (h *harness) lifeOf(name string) (user api.User) {
	h.local(http.MethodGet, "/v1/users/"+name, "").is(200).read(&user)
	return user
}

func TestAnExpiredTokenIsRefusedAndEndsItsWaitingRequest(t *testing.T) {
	withWaiter(t, func(h, ann, _ *harness, acquire string) {
		ci := h.rotate("ci", `{"for":"10s"}`)
		waiting, stream := ci.later(h.t.Context(), "/v1/locks/acquire", acquire), ci.serve().openStream()
		defer stream.conn.CloseNow()
		time.Sleep(9 * time.Second)
		ann.get("/v1/locks/prod").shows(`"waiter_count":1`)
		time.Sleep(time.Second)
		(<-waiting).is(401).shows("the token expired at 2000-01-01T00:00:1")
		ann.get("/v1/locks/prod").shows(`"waiter_count":0`)
		ci.get("/v1/locks").is(401).shows("lockctl user rotate ci")
		ann.get("/v1/status").shows(`"expiring_tokens":[{"expires_at":"2000-01-01T00:00:1`)
		h.post("/v1/login", `{"token":"`+ci.token+`"}`).is(401).shows("expired")
		h.rotate("ci", "{}").get("/v1/locks").is(200)
		ci.get("/v1/locks").is(401).shows("use the user's newer credentials")
	})
}

func TestABadExpiryIsRefused(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		h.user("ci", "lock *")
		for fields, want := range map[string]string{
			`"for":"0s"`: "from 1s", `"for":"-1h"`: "for", `"for":"99999h"`: "ten years",
			`"until":"1999-12-31T00:00:00Z"`: "expired already", `"until":"0001-01-01T00:00:00Z"`: "ten years",
			`"until":"2100-01-01T00:00:00Z"`: "ten years", `"until":"tomorrow"`: "until",
			`"for":"1h","until":"2001-01-01T00:00:00Z"`: "contradicts", `"for":"1h","forever":true`: "forever",
		} {
			h.local(http.MethodPost, "/v1/users", `{"name":"new","allow":[],`+fields+`}`).is(400).shows(want)
			h.local(http.MethodPost, "/v1/users/ci/rotate", `{`+fields+`}`).is(400).shows(want)
		}
	})
}

func TestTheStatusWarnsOfTokensInUseAndNamesThemToAdmins(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		monitor, boss := h.user("monitor", "read *"), h.user("boss", "admin")
		h.userUntil("idle", `"for":"1h"`)
		soon, late := h.userUntil("soon", `"for":"167h"`), h.userUntil("late", `"for":"169h"`)
		late.get("/v1/locks").is(200)
		soon.get("/v1/locks").is(200)
		time.Sleep(2 * time.Second)
		for caller, want := range map[*harness]string{monitor: "", late: "", soon: "soon", boss: "soon"} {
			var status api.Status
			caller.get("/v1/status").is(200).read(&status)
			if got := status.ExpiringTokens; len(got) != 1 || got[0].User != want {
				t.Errorf("got %+v, want one token of %q", got, want)
			}
		}
	})
}

func TestOnlyTheFirstUseOfADayEntersTheLog(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock *")
		before, _ := h.version()
		if life := h.lifeOf("ci").Token; life.LastUsedOn != "" || life.CreatedAt.IsZero() || !life.ExpiresAt.IsZero() {
			t.Errorf("a new token has %+v", life)
		}
		for range 100 {
			ci.get("/v1/locks").is(200)
			time.Sleep(100 * time.Millisecond)
		}
		synctest.Wait()
		if after, _ := h.version(); after != before+1 || h.lifeOf("ci").Token.LastUsedOn != "2000-01-01" {
			t.Errorf("%d entries, and %+v", after-before, h.lifeOf("ci"))
		}
	})
}
