package batcher

import (
	"fmt"
	"strings"
	"testing"

	"lockd/cluster/internal/env"
	"lockd/gate"
)

func TestARegistryGivesEachRegistrationTheAnswerOnce(t *testing.T) {
	answer := Result{Result: &gate.Result{Code: gate.Acquired}, Index: 9}
	lost := Result{Err: env.ErrLeadershipLost}
	for _, x := range []struct {
		name  string
		steps string
		told  []Result
		left  int
	}{
		{"register before the answer", "reserve register trigger", []Result{answer}, 0},
		{"register after the answer", "reserve trigger register", []Result{answer}, 0},
		{"two commands for one request", "reserve reserve register trigger register", []Result{answer, answer}, 0},
		{"one of two cancels", "reserve reserve register trigger cancel", []Result{answer}, 0},
		{"an answer is kept for a reservation", "reserve trigger", nil, 1},
		{"unregister before the answer", "reserve register unregister trigger", nil, 0},
		{"closed before the answer", "reserve register close", []Result{lost}, 0},
		{"register after the close", "reserve close register", []Result{lost}, 0},
		{"register after the answer and the close", "reserve trigger close register", []Result{answer}, 0},
		{"register without a reservation", "register", []Result{lost}, 0},
		{"an answer without a reservation", "trigger", nil, 0},
	} {
		t.Run(x.name, func(t *testing.T) {
			r := NewRegistry()
			var told []Result
			var last *Registration
			for _, step := range strings.Fields(x.steps) {
				switch step {
				case "reserve":
					r.Reserve(1)
				case "register":
					last = r.NewRegistration(1, func(a Result) { told = append(told, a) })
					last.Register()
				case "unregister":
					last.Unregister()
				case "cancel":
					r.Cancel(1)
				case "trigger":
					r.Trigger(1, answer)
				case "close":
					r.Close()
				}
			}
			if fmt.Sprint(told) != fmt.Sprint(x.told) || len(r.requests) != x.left {
				t.Errorf("told %v, want %v; %d requests left, want %d", told, x.told, len(r.requests), x.left)
			}
		})
	}
}
