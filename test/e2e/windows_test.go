package e2e

import (
	"net/http"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

func TestWindowsSlotsAndSupersededAnswersOutliveTheLeader(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3, "--timing-multiplier=2")
	k, began, long := newCaller(t, c), time.Now(), api.Duration(time.Minute)
	const acquire, window = "/v1/keys/acquire", 10 * time.Second
	k.post(http.StatusOK, acquire, api.KeyAcquire{Key: "nightly", Persistent: true, RunID: "first", MinHold: api.Duration(window)})
	for _, run := range []string{"zero", "one"} {
		k.post(http.StatusOK, acquire, api.KeyAcquire{Key: "pool", Persistent: true, RunID: run, Limit: 2})
	}
	k.post(http.StatusOK, "/v1/keys/release", api.KeyRelease{Key: "pool", RunID: "zero"})
	session := k.openSession(time.Hour)
	push := func(run string, seq uint64) api.KeyAcquire {
		return api.KeyAcquire{Key: "pool", RunID: run, Latest: true, Wait: long, Poll: new(api.Duration), Session: session, Once: api.Once{Seq: seq}}
	}
	k.post(http.StatusAccepted, acquire, push("push1", 1))
	k.post(http.StatusAccepted, acquire, push("push2", 2))
	c.Await(window, "half of the window is over", func() bool { return time.Since(began) > window/2 })
	k.post(http.StatusOK, "/v1/keys/release", api.KeyRelease{Key: "nightly", RunID: "first"})
	c.Leader().Kill()
	killed := time.Now()

	k = k.only(c.Leader())
	k.post(http.StatusConflict, acquire, push("push1", 1))
	if pool := k.key("pool"); *pool.Holders[0].Slot != 1 || len(pool.Waiters) != 1 || pool.Waiters[0].RunID != "push2" {
		t.Errorf("the pool is %+v", pool)
	}
	c.Await(time.Minute, "the name opens", func() bool { return !k.key("nightly").Occupied })
	t.Logf("open after %v", time.Since(began))
	if time.Since(began) < window-time.Millisecond || time.Since(killed) >= window { // wall times are whole milliseconds
		t.Error("the window has ended early, or has begun again with the new leader")
	}
}
