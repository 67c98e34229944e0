package metrics

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/tabletest"
)

func TestTheRecorderKeepsAnHourOfSamplesAndADayOfElections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, table := NewRecorder(prometheus.NewRegistry(), time.Now), tabletest.New()
		go r.Run(t.Context(), func() gate.Size { return gate.Size{} })
		apply := func(op gate.Op, replayed bool) {
			r.Applied(&fsm.Applied{Outcomes: []gate.Outcome{table.Apply(&gate.Command{Op: op}, gate.Wall(time.Now().UnixMilli()))}}, replayed)
		}
		take := func(key string) gate.Op {
			return &gate.Acquire{Run: "r", Wants: []gate.Want{{Name: gate.Name{Kind: gate.Key, Text: key}}}}
		}
		apply(&gate.StartTerm{Term: 1}, true)
		time.Sleep(20 * time.Hour)
		apply(&gate.StartTerm{Term: 2}, true)
		apply(take("replayed"), true)
		apply(take("new"), false)
		apply(take("new"), false)
		time.Sleep(5 * time.Hour)
		got := r.Activity(gate.Size{})
		if len(got.Elections) != 1 || got.Elections[0].Term != 2 {
			t.Errorf("elections: %+v", got.Elections)
		}
		if first := got.Samples[0]; time.Since(first.At).Round(time.Minute) != time.Hour || first.Commands != 2 || first.Grants != 1 {
			t.Errorf("the oldest sample: %+v", first)
		}
	})
}

// "lockd restart" takes another Since for another process. The real clock is needed: its wall time and its
// monotonic time never advance by quite the same.
func TestSinceIsTheSameInEveryAnswer(t *testing.T) {
	r := NewRecorder(prometheus.NewRegistry(), time.Now)
	first := r.Activity(gate.Size{}).Since
	for range 1000 {
		if since := r.Activity(gate.Size{}).Since; !since.Equal(first) {
			t.Fatalf("%v, and then %v", first, since)
		}
	}
}
