package httpapi_test

import (
	"testing"

	"lockd/api"
)

func TestARefusedBuildIsToldBothNumbers(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		acquire := func(run, build string) *answer {
			return h.post("/v1/locks/acquire",
				`{"ref":"prod/x","ttl":"1m","run_id":"`+run+`","build_number":`+build+"}")
		}
		acquire("new", "42").is(200)
		if p := acquire("old", "41").problem(api.CodeSuperseded); p.BuildNumber != 41 || p.SupersededByBuild != 42 {
			t.Errorf("the refusal is %+v", p)
		}
		var state api.LockState
		h.get("/v1/locks/prod/x").is(200).read(&state)
		if state.BuildNumber != 42 || state.Holders[0].BuildNumber != 42 {
			t.Errorf("the state is %+v", state)
		}
		h.post("/v1/locks/reset-build-number", `{"ref":"prod/x"}`).is(200)
		acquire("old", "41").problem(api.CodeOccupied)
	})
}
