package httpapi_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/transport/httpapi"
)

func TestAnAcquireMustNameItsLifetime(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for _, fields := range []string{"", `,"persistent":false`, `,"min_hold":"1h"`, `,"keep_on_failure":"1h"`} {
			h.post("/v1/locks/acquire", `{"ref":"a","run_id":"r"`+fields+"}").is(400).shows("ttl", "persistent")
			h.post("/v1/keys/acquire", `{"key":"a","run_id":"r"`+fields+"}").is(400).shows("ttl", "persistent")
		}
		h.post("/v1/locks/acquire", `{"ref":"a"}`).is(400).shows("ttl", "persistent")
		h.post("/v1/locks/acquire", `{"ref":"a","run_id":"r","ttl":"1m","persistent":true}`).is(400).shows("either")
		lifetimes := []string{`"ttl":"1m"`, `"persistent":true`, `"hold_for":"1h"`, `"session":"` + h.open("1m") + `"`}
		for i, lifetime := range lifetimes {
			h.post("/v1/locks/acquire", fmt.Sprintf(`{"ref":"%d","run_id":"r",%s}`, i, lifetime)).is(200)
		}
		h.post("/v1/locks/acquire", `{"ref":"2","run_id":"r","extend":true}`).is(200)
	})
}

func TestCopiesOfAnAcquireWithoutARunIDExcludeEachOther(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		const body = `{"ref":"a","ttl":"1m"}`
		var grant api.LockAcquired
		h.post("/v1/locks/acquire", body).is(200).read(&grant)
		h.post("/v1/locks/acquire", body).problem(api.CodeOccupied)
		h.post("/v1/locks/release", `{"ref":"a"}`).is(400).shows("run_id of the grant")
		h.post("/v1/locks/release", `{"ref":"a","run_id":"`+grant.RunID+`"}`).is(200)
		h.post("/v1/locks/acquire", body).is(200)
	})
}

func TestARunIDIsNeededWhereTheCallerMustRepeatOrFindItsAcquire(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for _, fields := range []string{
			`"ttl":"1m","run_id":""`, `"persistent":true`, `"hold_for":"1h"`, `"session":"` + h.open("1m") + `"`,
			`"ttl":"1m","wait":"1m","persistent":true`, `"ttl":"1m","wait":"1m","poll":"1s"`,
		} {
			h.post("/v1/locks/acquire", `{"ref":"a",`+fields+"}").is(400).shows("run_id")
		}
	})
}

func TestAWaitWithoutAPollEndsWithTheGrantOrAnError(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.acquire(`"ref":"a","run_id":"holder"`).is(200)
		begun := time.Now()
		h.acquire(`"ref":"a","ttl":"10s","wait":"5m"`).problem(api.CodeOccupied)
		if waited := time.Since(begun); waited < 5*time.Minute || waited > 5*time.Minute+time.Second {
			t.Errorf("refused after %v", waited)
		}

		waiting := h.later(t.Context(), "/v1/locks/acquire", `{"ref":"a","ttl":"1m","wait":"3h"}`)
		time.Sleep(2*time.Hour + 19*time.Second)
		h.post("/v1/locks/release", `{"ref":"a","run_id":"holder"}`).is(200)
		(<-waiting).is(200)
		h.get("/v1/locks/a").is(200).shows(`"expires_in_ms":60000`)
	})
}

// cutOffNode knows no leader while isCutOff is set.
type cutOffNode struct {
	*cluster.Node
	isCutOff *atomic.Bool
}

func (n cutOffNode) Leader() (id, url string, term uint64, known bool) {
	id, url, term, known = n.Node.Leader()
	return id, url, term, known && !n.isCutOff.Load()
}

func TestALongWaitAtANodeWithoutALeaderEndsWithAnError(t *testing.T) {
	var isCutOff atomic.Bool
	wrap := func(n *cluster.Node) httpapi.Node { return cutOffNode{n, &isCutOff} }
	withWrappedNode(t, wrap, func(t *testing.T, h *harness) {
		h.acquire(`"ref":"a","run_id":"holder"`).is(200)
		waiting := h.later(t.Context(), "/v1/locks/acquire", `{"ref":"a","run_id":"r","ttl":"1m","wait":"3h"}`)
		time.Sleep(time.Hour)
		isCutOff.Store(true)
		begun := time.Now()
		(<-waiting).problem(api.CodeOutcomeUnknown)
		if waited := time.Since(begun); waited < 20*time.Second || waited > 31*time.Second {
			t.Errorf("refused after %v", waited)
		}
	})
}

// Its caller could neither repeat nor release it.
func TestARequestWhoseRunTheNodeHasMadeEndsWithItsCall(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		const body = `{"ref":"a","ttl":"1h","wait":"1h"}`
		h.acquire(`"ref":"a","run_id":"holder"`).is(200)
		ctx, disconnect := context.WithCancel(t.Context())
		gone := h.later(ctx, "/v1/locks/acquire", body)
		drained := h.later(t.Context(), "/v1/locks/acquire", body)
		h.get("/v1/locks/a").is(200).shows(`"waiter_count":2`)
		disconnect()
		<-gone
		synctest.Wait()
		h.get("/v1/locks/a").is(200).shows(`"waiter_count":1`)
		h.server.Drain()
		if view, _, _, _ := h.node.Stale(); view.Size().Requests != 0 {
			t.Error("the node could shut down before the request has left the queue")
		}
		(<-drained).is(503).shows("send the same body again")
	})
}

func TestTheKeepaliveOfAnAcquireFailsOnceOneOfItsLocksIsLost(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		breakFirst := func(fields string) (keepalive string) {
			var grant api.LockAcquired
			h.acquire(fields).is(200).read(&grant)
			keepalive = "/v1/sessions/" + grant.Session + "/keepalive"
			h.post(keepalive, "{}").is(200)
			lock := grant.Locks[0]
			h.post("/v1/locks/break", fmt.Sprintf(`{"ref":%q,"token":%d,"reason":"stuck"}`, lock.Ref, lock.Token)).is(200)
			return keepalive
		}
		keepalive := breakFirst(`"refs":[{"ref":"a"},{"ref":"b"}],"ttl":"1m"`)
		for range 3 {
			time.Sleep(40 * time.Second)
			if p := h.post(keepalive, "{}").problem(api.CodeNotHeld); p.Lost != 1 {
				t.Errorf("%+v", p)
			}
		}
		h.acquire(`"ref":"b","ttl":"1m"`).problem(api.CodeOccupied) // the work may still be stopping

		keepalive = breakFirst(`"refs":[{"ref":"c"},{"ref":"d"}],"run_id":"r","session":"` + h.open("1m") + `"`)
		h.post(keepalive, "{}").is(200).shows(`"lost":1`)
	})
}
