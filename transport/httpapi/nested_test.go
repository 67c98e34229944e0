package httpapi_test

import (
	"testing"

	"lockd/api"
)

func TestANestedRequestThatClosesACycleIsRefused(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.acquire(`"ref":"api","run_id":"deploy-a","ttl":"1m"`).is(200)
		h.acquire(`"ref":"db","run_id":"deploy-b","ttl":"1m"`).is(200)
		const script = `"ref":"db","run_id":"script-a","outer_run_id":"deploy-a","ttl":"1m"` + andWait
		h.acquire(script).is(202)
		refusal := h.acquire(`"ref":"api","run_id":"script-b","outer_run_id":"deploy-b","ttl":"1m"` + andWait)
		refusal.problem(api.CodeDeadlock)
		refusal.shows("deploy-a", "deploy-b")

		h.post("/v1/locks/release", `{"ref":"db","run_id":"deploy-b"}`).is(200)
		h.acquire(script).is(200)
	})
}

func TestWaitingForTheOuterRunIsNoDeadlock(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.acquire(`"ref":"api","run_id":"deploy","ttl":"1m"`).is(200)
		h.acquire(`"ref":"api","run_id":"script","outer_run_id":"deploy","ttl":"1m"` + andWait).is(202)
	})
}
