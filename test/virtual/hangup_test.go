package virtual

import (
	"net/http"
	"testing"
	"time"

	"lockd/api"
)

func TestASlowLeaderAppliesAReleaseWhoseCallerHasHungUp(t *testing.T) {
	besideSlowVoter(t, "n2", 800*time.Millisecond, func(w *world) {
		w.slow("n1", 799*time.Millisecond, 800*time.Millisecond)
		w.slow("n3", 799*time.Millisecond, 800*time.Millisecond)
		refs := []string{"a", "b", "c", "d"}
		for _, ref := range refs {
			hold := api.LockAcquire{Ref: ref, RunID: "r", Persistent: true}
			if !w.send("n2", http.MethodPost, "/v1/locks/acquire", hold, progressTime).ok() {
				w.violated("no grant of %s", ref)
			}
		}
		for _, ref := range refs {
			w.send("n2", http.MethodPost, "/v1/locks/release", api.LockRelease{Ref: ref, RunID: "r"}, 50*time.Millisecond)
		}
		w.sleep(progressTime)
		for _, ref := range refs {
			var state api.LockState
			if w.send("n2", http.MethodGet, "/v1/locks?ref="+ref, nil, progressTime).into(w, &state); state.HolderCount > 0 {
				w.violated("%s is still held", ref)
			}
		}
	})
}
