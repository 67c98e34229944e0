package leader

import (
	"testing"

	"lockd/cluster/internal/batcher"
	"lockd/fsm"
	"lockd/gate"
)

// The table does its tasks after the last command of an entry, and adds what they end to its outcome.
func TestARequestThatEndsInTheOutcomeOfItsCommandIsAnswered(t *testing.T) {
	l := &Term{waits: batcher.NewRegistry()}
	l.applied(&fsm.Applied{Outcomes: []gate.Outcome{{
		Result:        gate.Result{Code: gate.Queued, Request: 3},
		EndedRequests: []gate.EndedRequest{{Request: 3, Result: gate.Result{Code: gate.Acquired}}},
	}}})
	var got *gate.Result
	l.waits.NewRegistration(3, func(a batcher.Result) { got = a.Result }).Register()
	if got == nil || got.Code != gate.Acquired {
		t.Errorf("the waiter was told %+v", got)
	}
}
