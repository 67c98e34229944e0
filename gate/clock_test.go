package gate

import (
	"slices"
	"testing"
	"time"
)

func TestAStepDuringARetryLeavesTheRestOfAKeptFailure(t *testing.T) {
	const start, hour = Wall(1 << 40), Wall(3_600_000)
	for _, by := range []Wall{720 * hour, -720 * hour} {
		table, name := New(), Name{Reference, "rig"}
		wants, gives := []Want{{Name: name}}, []Give{{Name: name}}
		keep := Attributes{KeepOnFailure: time.Hour}
		for _, op := range []Op{
			&RaiseLevel{Level: MaxLevel},
			&Acquire{Run: "r", Wants: wants, TTL: time.Minute, Nonce: 1, Attributes: keep},
			&Release{Run: "r", Gives: gives, Failure: "exit 1"},
			&Acquire{Run: "r", Wants: wants, TTL: time.Minute, Nonce: 2},
			&StepClock{By: by},
		} {
			table.Apply(&Command{Op: op}, start)
		}
		now := start + by + hour/2
		table.Apply(&Command{Op: &Release{Run: "r", Gives: gives, Unfinished: true}}, now)
		view := table.Snapshot()
		if timers := slices.Collect(view.Timers(now)); len(timers) != 1 || timers[0].After != 30*time.Minute {
			t.Errorf("after a step of %d: %v", by, timers)
		}
		if since := view.SpansCompleteSince(SpanQuery{Name: name}, now); since != start+by {
			t.Errorf("after a step of %d, the history is complete since %d", by, since)
		}
		if err := table.Check(); err != nil {
			t.Error(err)
		}
	}
}

func TestARecordFromTheFutureIsOverdue(t *testing.T) {
	const at = 1 << 40
	for _, x := range []TrackRecord{{Expect: time.Hour, SucceededAt: at}, {Expect: time.Hour, ExpectedSince: at}} {
		if x.IsOverdue(at-5000) || !x.IsOverdue(at-61_000) {
			t.Errorf("%+v", x)
		}
	}
}

// requiresTokens refuses the zero Caller, which the leader's own commands have.
type requiresTokens struct{ allowAll }

func (requiresTokens) Accepts(c Caller) bool { return c != Caller{} }

func TestTheClockStepsInAClusterThatRequiresAuthentication(t *testing.T) {
	l := atLevel(t, MaxLevel)
	l.SetPolicy(requiresTokens{}, 1)
	if result := l.Apply(&Command{Op: &StepClock{By: 5000}}, 1).Result; l.Counters().ClockSteps != 5000 {
		t.Errorf("the step has ended with code %d", result.Code)
	}
}
