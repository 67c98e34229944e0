package httpapi_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"lockd/api"
)

// removeOnlyWaiter takes the request that waits for the reference "a" out of the queue.
func (h *harness) removeOnlyWaiter() {
	h.t.Helper()
	var state api.LockState
	h.get("/v1/locks/a").is(http.StatusOK).read(&state)
	if len(state.Waiters) != 1 {
		h.t.Fatalf("%d requests wait, want 1", len(state.Waiters))
	}
	h.post("/v1/locks/break", `{"ref":"a","request":`+text(state.Waiters[0].Request)+`,"reason":"wrong branch"}`).
		is(http.StatusOK)
}

func wantRemoved(t *testing.T, a *answer) {
	t.Helper()
	if !a.problem(api.CodeOccupied).Removed {
		t.Errorf("the caller is not told of the removal: %s", a.body)
	}
}

func TestAWaiterWithoutSeqIsToldOfItsRemovalOnce(t *testing.T) {
	for name, lease := range map[string]func(*harness) string{
		"session": func(h *harness) string { return `"session":"` + h.open("1h") + `"` },
		"ttl":     func(*harness) string { return `"ttl":"1h"` },
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, func(t *testing.T, h *harness) {
				h.post("/v1/locks/acquire", `{"ref":"a","persistent":true,"run_id":"holder"}`).is(http.StatusOK)
				ask := `{"ref":"a","run_id":"r","wait":"1h",` + lease(h) + `,"poll":`

				h.post("/v1/locks/acquire", ask+`"1s"}`).is(http.StatusAccepted)
				h.removeOnlyWaiter() // between two polls
				wantRemoved(t, h.post("/v1/locks/acquire", ask+`"1s"}`))

				polling := h.later(t.Context(), "/v1/locks/acquire", ask+`"10m"}`)
				h.removeOnlyWaiter()
				wantRemoved(t, <-polling)
				h.post("/v1/locks/acquire", ask+`"1s"}`).is(http.StatusAccepted)
			})
		})
	}
}

func TestAnyFailureTextReleasesTheLock(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for sent, want := range map[string]string{
			`two  spaces`: "two  spaces", `Traceback:\r\n\tline 3\n`: "Traceback: line 3", `\n`: "failed",
			strings.Repeat("é", 200): strings.Repeat("é", 126) + "...",
		} {
			for kind, name := range map[string]string{"keys": `"key":"a"`, "locks": `"ref":"a"`} {
				h.post("/v1/"+kind+"/acquire", `{`+name+`,"persistent":true,"run_id":"r"}`).is(http.StatusOK)
				h.post("/v1/"+kind+"/release", `{`+name+`,"run_id":"r","failure":"`+sent+`"}`).is(http.StatusOK)
				h.post("/v1/"+kind+"/acquire", `{`+name+`,"persistent":true,"run_id":"r"}`).shows(`"failure":"` + want + `"`)
				h.post("/v1/"+kind+"/release", `{`+name+`,"run_id":"r"}`).is(http.StatusOK)
			}
		}
	})
}

func TestAFailureReachesTheHistoryTheKeptHoldAndTheNextHolder(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		var first, retry, next api.LockAcquired
		h.post("/v1/locks/acquire", `{"ref":"a","run_id":"r","ttl":"1h","keep_on_failure":"4s"}`).read(&first)
		var released api.LockReleased
		h.post("/v1/locks/release", `{"ref":"a","run_id":"r","failure":"exit code 3"}`).read(&released)
		var state api.LockState
		h.get("/v1/locks/a").read(&state)
		if kept := state.Holders[0]; !released.Kept || !kept.Kept || kept.Failure != "exit code 3" ||
			kept.Token <= first.Locks[0].Token || kept.Session != "" {
			t.Errorf("the release says %+v, and the hold is %+v", released, kept)
		}
		h.post("/v1/locks/acquire", `{"ref":"a","persistent":true,"run_id":"next"}`).is(http.StatusConflict)

		h.post("/v1/locks/acquire", `{"ref":"a","run_id":"r","ttl":"1h","keep_on_failure":"4s"}`).read(&retry)
		h.post("/v1/locks/release", `{"ref":"a","run_id":"r","failure":"exit code 1","no_keep":true}`).is(http.StatusOK)
		h.post("/v1/locks/acquire", `{"ref":"a","persistent":true,"run_id":"next"}`).is(http.StatusConflict) // a failed retry lifts nothing
		time.Sleep(5 * time.Second)
		h.post("/v1/locks/acquire", `{"ref":"a","persistent":true,"run_id":"next"}`).is(http.StatusOK).read(&next)
		if got := next.Locks[0].PreviousFailure; got == nil ||
			*got != (api.PreviousFailure{RunID: "r", Failure: "exit code 3"}) {
			t.Errorf("the next holder is told %+v", got)
		}
		var history api.History
		if h.get("/v1/history?ref=a").is(http.StatusOK).read(&history); history.Endings[1].Failure != "exit code 1" {
			t.Errorf("the history is %+v", history)
		}
	})
}
