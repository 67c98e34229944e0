package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"lockd/api"
)

func TestOnlyAClaimIsASuccess(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		const once = `,"min_hold":"12h","until_success":true`
		for i, c := range []struct {
			acquire, release, agent string
			succeeded               bool
			failures                uint32
		}{
			{},
			{release: `,"session":"SESSION"`},
			{release: `,"success":true`, succeeded: true},
			{release: `,"success":false`, failures: 1},
			{release: `,"success":false,"unfinished":true`},
			{release: `,"session":"SESSION","seq":1`},
			{release: `,"session":"SESSION","seq":1,"success":true`, succeeded: true},
			{agent: "lockctl"},
			{acquire: once, failures: 1},
			{acquire: once, release: `,"session":"SESSION","seq":1`, failures: 1},
			{acquire: once, agent: "lockctl-helper/1", failures: 1},
			{acquire: once, release: `,"unfinished":true`},
			{acquire: once, release: `,"success":true`, succeeded: true},
			{acquire: `,"keep_on_failure":"1h"`, failures: 1},
		} {
			for _, inSession := range []bool{false, true} {
				ref, lifetime := fmt.Sprintf("jobs/%d-%t", i, inSession), `"ttl":"1m"`
				if inSession {
					lifetime = `"session":"` + h.open("1m") + `"`
				}
				h.post("/v1/resources/set", `{"ref":"`+ref+`"}`).is(200)
				var grant api.LockAcquired
				h.acquire(fmt.Sprintf(`"ref":%q,"run_id":"r",%s%s`, ref, lifetime, c.acquire)).is(200).read(&grant)
				fields := c.release
				if inSession && c.agent != "" { // lockctl names a session that it was given
					fields = `,"session":"SESSION"`
				}
				body := fmt.Sprintf(`{"ref":%q,"run_id":"r","token":%d%s}`, ref, grant.Locks[0].Token, fields)
				body = strings.Replace(body, "SESSION", grant.Session, 1)
				var released api.LockReleased
				h.call(t.Context(), http.MethodPost, "/v1/locks/release", body, "User-Agent", c.agent).is(200).read(&released)
				if (released.Verdict == api.VerdictSuccess) != c.succeeded || released.Verdict == "" ||
					(released.Verdict == api.VerdictFailure) != (c.failures > 0) {
					t.Errorf("%+v, in a session %t: verdict %q", c, inSession, released.Verdict)
				}

				var list api.ResourceList
				h.get("/v1/resources?ref=" + ref).is(200).read(&list)
				if r := list.Resources[0]; r.SucceededAt.IsZero() == c.succeeded || r.Failures != c.failures {
					t.Errorf("%+v, in a session %t: %+v", c, inSession, r.TrackRecord)
				}
			}
		}
	})
}

func TestAClaimBesideAnotherOutcomeIsRefused(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.acquire(`"ref":"a","run_id":"r","ttl":"1m"`).is(200)
		for _, other := range []string{`"failure":"full"`, `"unfinished":true`, `"withdraw":true`} {
			h.post("/v1/locks/release", `{"ref":"a","run_id":"r","success":true,`+other+"}").is(400).shows("success")
		}
		h.get("/v1/locks/a").is(200).shows(`"holder_count":1`)
	})
}

func TestACleanUpKeepsAFailureThatOnlyItsTokenLifts(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.post("/v1/keys/acquire", `{"key":"k","run_id":"r","ttl":"1m","keep_on_failure":"1h"}`).is(200)
		h.post("/v1/keys/release", `{"key":"k","run_id":"r"}`).is(200).shows(`"kept":true`)
		h.post("/v1/keys/release", `{"key":"k","run_id":"r"}`).problem(api.CodeNotHeld)
		var state api.KeyState
		h.get("/v1/keys/k").is(200).read(&state).shows("released without a claim of success")
		h.post("/v1/keys/release", `{"key":"k","run_id":"r","token":`+text(state.Holders[0].Token)+"}").is(200)
		h.post("/v1/keys/acquire", `{"key":"k","ttl":"1m"}`).is(200)
	})
}
