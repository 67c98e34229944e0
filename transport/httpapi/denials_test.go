package httpapi_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"github.com/hashicorp/go-hclog"

	"lockd/internal/logdedupe"
	"lockd/transport/httpapi"
)

// logOf runs requests against a cluster that requires authentication, and returns what lockd's logger has written.
func logOf(t *testing.T, requests func(h, ci *harness)) string {
	var log bytes.Buffer
	var writing sync.Mutex
	withConfig(t, func(c *httpapi.Config) {
		c.Membership = neighbours{}
		c.Logger = logdedupe.New(&hclog.LoggerOptions{Output: &log, Mutex: &writing, Level: hclog.Warn})
	}, func(t *testing.T, h *harness) {
		h.post("/v1/access/close", "").is(200)
		ci := h.user("ci", "lock prod")
		requests(h, ci)
		time.Sleep(3 * time.Minute)
		writing.Lock()
		defer writing.Unlock()
		if strings.Contains(log.String(), ci.token[10:30]) {
			t.Errorf("the log contains the token: %s", &log)
		}
	})
	return log.String()
}

func (h *harness) deniedAt(address, path string) {
	request := httptest.NewRequest(http.MethodGet, path, nil)
	request.RemoteAddr, request.Header = address+":1", h.header()
	h.aborts(httptest.NewRecorder(), request)
}

const freezeOfProd = `{"ref":"prod","reason":"why"}`

func TestADenialIsLoggedOnceOnEveryPath(t *testing.T) {
	revoke := func(h *harness) { h.rotate("ci", `{"now":true}`) }
	for want, requests := range map[string]func(h, ci *harness){
		"user=nobody address=192.0.2.1":  func(h, ci *harness) { h.get("/v1/status?token=" + ci.token).is(401) },
		"freezes/set to ci at 192.0.2.1": func(_, ci *harness) { ci.post("/v1/freezes/set", freezeOfProd).is(403) },
		"read other":                     func(_, ci *harness) { ci.get("/v1/locks/other").is(403) },
		"read [token]":                   func(_, ci *harness) { ci.get("/v1/locks/" + ci.token).is(403) },
		"GET /v1/users to ci":            func(_, ci *harness) { ci.get("/v1/users").is(403) },
		"read other*":                    func(_, ci *harness) { ci.get("/v1/events?prefix=other").is(403) },
		"pre-reboot to ci": func(_, ci *harness) {
			ci.fleetLock("x/limit/1", "pre-reboot", "g", "m").is(403)
		},
		"terraform/lock to ci": func(_, ci *harness) {
			ci.post("/v1/terraform/lock?ref=x", `{"ID":"r"}`).is(403)
		},
		"POST /v1/login to nobody": func(h, ci *harness) {
			h.post("/v1/login", `{"token":"`+ci.token[:50]+`"}`).is(401)
		},
		"freezes/set to nobody at 192.0.2.1": func(h, _ *harness) {
			h.call(h.t.Context(), "POST", "/v1/freezes/set", freezeOfProd, "Origin", "http://other.test").is(403)
		},
		"GET /v1/status to ci": func(h, ci *harness) {
			revoke(h)
			ci.get("/v1/status").is(401)
		},
		"locks/acquire to ci": func(h, ci *harness) {
			ci.acquire(`"ref":"prod","run_id":"a"`).is(200)
			ci.acquire(`"ref":"prod","run_id":"b"`).is(409)
			waiter := ci.later(h.t.Context(), "/v1/locks/acquire", `{"ref":"prod","run_id":"b","wait":"1h","ttl":"1h"}`)
			h.withdraw("ci")
			(<-waiter).is(403)
		},
		"break prod": func(_, ci *harness) {
			k := ci.serve().openStream()
			defer k.conn.CloseNow()
			k.send(`[{"id":1,"path":"/v1/freezes/set","body":` + freezeOfProd + `}]`)
			k.is(1, 403)
		},
		"GET /v1/stream to ci": func(h, ci *harness) {
			k := ci.serve().openStream()
			revoke(h)
			k.ends(websocket.StatusPolicyViolation, "token")
		},
		"GET /v1/events to ci": func(h, ci *harness) {
			go ci.deniedAt("10.0.0.1", "/v1/events")
			synctest.Wait()
			revoke(h)
		},
	} {
		if log := logOf(t, requests); !strings.Contains(log, want) || strings.Count(log, "\n") != 1 {
			t.Errorf("want one line with %q: %s", want, log)
		}
	}
}

func TestNoisyClientsHideNoOtherDenial(t *testing.T) {
	log := logOf(t, func(h, ci *harness) {
		for i := range 200 {
			ci.deniedAt("192.0.2.1", fmt.Sprint("/v1/locks/other", i))
			h.deniedAt(fmt.Sprintf("[2001:db8::%d]", i), "/v1/status")
		}
		h.deniedAt("10.1.0.1", "/v1/status")
		for i := range 1500 { // more than the logger counts messages
			h.deniedAt(fmt.Sprintf("10.0.%d.%d", i/256, i%256), "/v1/status")
		}
		ci.post("/v1/freezes/set", freezeOfProd).is(403)
		time.Sleep(time.Minute)
		h.deniedAt("10.1.0.2", "/v1/status")
	})
	for _, want := range []string{
		"repeated=199", "more requests to nobody at 2001:db8::", "to nobody at 10.1.0.1", "to more clients",
		"freezes/set to ci", "to nobody at 10.1.0.2",
	} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q", want)
		}
	}
	if lines := strings.Count(log, "\n"); lines > 140 {
		t.Errorf("the log has %d lines", lines)
	}
}
