package httpapi_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/coder/websocket"

	"lockd/api"
)

func (h *harness) rotate(user, body string) *harness {
	return h.with(h.local(http.MethodPost, "/v1/users/"+user+"/rotate", body))
}

// withWaiter runs the test with each kind of acquire that can be repeated. The run "holder" of ann holds
// prod, and ci has not sent the acquire yet.
func withWaiter(t *testing.T, test func(h, ann, ci *harness, acquire string)) {
	for name, fields := range map[string]string{
		"seq": `"session":%q,"seq":1`, "session": `"session":%q`, "ttl": `"ttl":"1h","reason":%q`,
	} {
		t.Run(name, func(t *testing.T) {
			withClosed(t, func(_ *testing.T, h *harness) {
				ci, ann := h.user("ci", "lock prod"), h.user("ann", "lock *")
				ann.acquire(`"ref":"prod","run_id":"holder"`).is(200)
				test(h, ann, ci, `{"ref":"prod","run_id":"r","wait":"1h",`+fmt.Sprintf(fields, ci.open("1h"))+`}`)
			})
		})
	}
}

func TestARequestThatIsRepeatedWithEachNewTokenKeepsItsPlace(t *testing.T) {
	withWaiter(t, func(h, ann, ci *harness, acquire string) {
		first := ci.later(h.t.Context(), "/v1/locks/acquire", acquire)
		ann.acquire(`"ref":"prod","run_id":"behind","wait":"1h","ttl":"1h","poll":"0s"`).is(202)
		second := h.rotate("ci", "{}").later(h.t.Context(), "/v1/locks/acquire", acquire)
		h.rotate("ci", "{}")
		(<-first).problem(api.CodeUnauthenticated)
		ann.post("/v1/locks/release", `{"ref":"prod","run_id":"holder"}`).is(200)
		(<-second).is(200)
	})
}

func TestARequestThatIsRepeatedOnANewStreamKeepsItsPlace(t *testing.T) {
	withWaiter(t, func(h, ann, ci *harness, acquire string) {
		send := func(user *harness) *streamClient {
			k := user.serve().openStream()
			k.send(`[{"id":1,"method":"POST","path":"/v1/locks/acquire","body":` + acquire + `}]`)
			k.is(1, http.StatusAccepted)
			return k
		}
		first := send(ci)
		defer first.conn.CloseNow()
		second := send(h.rotate("ci", "{}"))
		defer second.conn.CloseNow()
		h.rotate("ci", "{}")
		first.ends(websocket.StatusPolicyViolation, "token")
		ann.post("/v1/locks/release", `{"ref":"prod","run_id":"holder"}`).is(200)
		second.is(1, http.StatusOK)
	})
}

func TestARepeatedRequestEndsWithItsNewestToken(t *testing.T) {
	withWaiter(t, func(h, ann, ci *harness, acquire string) {
		first := ci.later(h.t.Context(), "/v1/locks/acquire", acquire)
		second := h.rotate("ci", "{}").later(h.t.Context(), "/v1/locks/acquire", acquire)
		h.rotate("ci", `{"now":true}`)
		(<-first).problem(api.CodeUnauthenticated)
		(<-second).problem(api.CodeUnauthenticated)
		ann.get("/v1/locks/prod").shows(`"waiter_count":0`)
	})
}
