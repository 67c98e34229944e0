package httpapi_test

import (
	"fmt"
	"testing"
	"time"

	"lockd/api"
)

func (w worker) breakHold(token uint64) *answer {
	w.h.t.Helper()
	return w.h.post(w.path+"/break", fmt.Sprintf(`{%s,"token":%d,"reason":"it hangs"}`, w.field, token))
}

// nextRun acquires the worker's name as another run.
func (w worker) nextRun(fields string) *answer {
	w.h.t.Helper()
	return w.h.post(w.path+"/acquire", lasting("{"+w.field+`,"run_id":"next"`+fields+"}"))
}

func TestABrokenNameIsBlockedUntilItsHolderLetsGo(t *testing.T) {
	for name, letGo := range map[string]func(holder worker){
		"release": func(holder worker) { holder.release("").problem(api.CodeNotHeld) },
		"close":   func(holder worker) { holder.h.delete("/v1/sessions/" + holder.session).is(200) },
	} {
		t.Run(name, func(t *testing.T) {
			withWorkers(t, func(_ *testing.T, h *harness, anonymous worker) {
				holder := anonymous.inSession()
				token := holder.acquire("").token()
				holder.breakHold(token).is(200)
				h.get(holder.path+"/n").shows(`"stopping_run_id":"task"`, `"ended":"broken"`)
				holder.breakHold(token).problem(api.CodeNotHeld)
				anonymous.inSession().release("").problem(api.CodeNotHeld) // a duplicate cannot let go for it
				time.Sleep(2500 * time.Millisecond)
				holder.nextRun("").is(409).shows(`"stopping_run_id":"task"`, "until run task has stopped")
				letGo(holder)
				holder.nextRun("").is(200).shows(`"previous":{"run_id":"task","end":"broken"}`)
			})
		})
	}
}

func TestABreakWaitsTenSecondsAtMostAndNotForAPersistentHold(t *testing.T) {
	withWorkers(t, func(t *testing.T, _ *harness, anonymous worker) {
		anonymous.breakHold(anonymous.acquire("").token()).is(200)
		holder := anonymous.inSession()
		holder.breakHold(holder.acquire("").token()).is(200)
		began := time.Now()
		holder.nextRun(`,"ttl":"1m","wait":"1m"`).is(200)
		if waited := time.Since(began); waited < 10*time.Second || waited > 11*time.Second {
			t.Errorf("granted %v after the break", waited)
		}
	})
}

func TestABreakKeepsTheMinHoldUntilASecondStep(t *testing.T) {
	withWorkers(t, func(t *testing.T, h *harness, anonymous worker) {
		holder := anonymous.inSession()
		token := holder.acquire(`,"min_hold":"12h"`).token()
		holder.breakHold(token).is(200)
		time.Sleep(time.Hour)
		holder.breakHold(token).problem(api.CodeNotHeld) // a repeat
		holder.nextRun("").is(409).shows("min_hold_until")

		var state struct {
			Holders []api.Hold `json:"holders"`
		}
		if err := api.Unmarshal(h.get(holder.path+"/n").body, &state); err != nil {
			t.Fatal(err)
		}
		holder.breakHold(state.Holders[0].Token).is(200)
		holder.nextRun("").is(200)
	})
}

func TestABrokenJobThatMustSucceedCanRunAgain(t *testing.T) {
	withWorkers(t, func(_ *testing.T, _ *harness, anonymous worker) {
		holder := anonymous.inSession()
		holder.breakHold(holder.acquire(`,"min_hold":"12h","until_success":true`).token()).is(200)
		holder.release("").problem(api.CodeNotHeld)
		holder.nextRun("").is(200)
	})
}

func TestEveryHolderIsToldOfAWritersCrashUntilAWriterHasFinished(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.acquire(`"ref":"db","run_id":"crashed","ttl":"1s"`).is(200)
		time.Sleep(3 * time.Second)
		for _, c := range []struct {
			mode, outcome string
			isTold        bool
		}{
			{"shared", "", true},
			{"shared", `,"failure":"the data is torn"`, true},
			{"exclusive", `,"unfinished":true`, true},
			{"exclusive", "", true},
			{"exclusive", `,"success":true`, true},
			{"shared", "", false},
		} {
			var grant api.LockAcquired
			h.acquire(`"ref":"db","run_id":"r","ttl":"1m","mode":"` + c.mode + `"`).is(200).read(&grant)
			previous := grant.Locks[0].Previous
			isTold := previous != nil && *previous == api.Previous{RunID: "crashed", End: api.Expired}
			failure := grant.Locks[0].PreviousFailure
			isFailure := failure != nil && *failure == api.PreviousFailure{RunID: "crashed", Failure: "expired"}
			if isTold != c.isTold || isFailure != c.isTold {
				t.Errorf("%+v: previous is %+v, and previous_failure %+v", c, previous, failure)
			}
			h.post("/v1/locks/release", `{"ref":"db","run_id":"r"`+c.outcome+"}").is(200)
		}
	})
}
