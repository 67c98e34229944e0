package batcher

import (
	"fmt"
	"strings"
	"testing"

	"lockd/gate"
)

func TestARegistryGivesEachRegistrationTheAnswerOnce(t *testing.T) {
	answer := Late{Result: &gate.Result{Code: gate.Acquired}, Index: 9}
	for _, x := range []struct {
		name  string
		steps string
		told  []Late
		left  int
	}{
		{"register before the answer", "reserve register trigger", []Late{answer}, 0},
		{"register after the answer", "reserve trigger register", []Late{answer}, 0},
		{"two commands for one request", "reserve reserve register trigger register", []Late{answer, answer}, 0},
		{"one of two cancels", "reserve reserve register trigger cancel", []Late{answer}, 0},
		{"an answer is kept for a reservation", "reserve trigger", nil, 1},
		{"unregister before the answer", "reserve register unregister trigger", nil, 0},
		{"closed before the answer", "reserve register close", []Late{{}}, 0},
		{"register after the close", "reserve close register", []Late{{}}, 0},
		{"register after the answer and the close", "reserve trigger close register", []Late{answer}, 0},
		{"register without a reservation", "register", []Late{{}}, 0},
		{"an answer without a reservation", "trigger", nil, 0},
	} {
		t.Run(x.name, func(t *testing.T) {
			r := NewRegistry()
			var told []Late
			var last *Registration
			for _, step := range strings.Fields(x.steps) {
				switch step {
				case "reserve":
					r.Reserve(1)
				case "register":
					last = r.NewRegistration(1, func(a Late) { told = append(told, a) })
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
