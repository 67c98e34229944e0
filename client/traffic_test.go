package client

import (
	"sync"
	"testing"
	"time"

	"lockd/api"
)

// slowDown makes the cluster name the third node as its leader, and delays each response by took.
func (f *fake) slowDown(took time.Duration, problem api.Code) {
	f.react(func(*request) reaction {
		due := make(chan struct{})
		time.AfterFunc(took, func() { close(due) })
		return reaction{hang: due, problem: problem, header: map[string]string{api.HeaderLeader: nodeURL(2)}}
	})
}

func TestOnlySlowRequestsInARowMakeAClientBusy(t *testing.T) {
	const fast, slow, pause = 100 * time.Millisecond, 101 * time.Millisecond, 400 * time.Millisecond
	// In a step, each of the callers sends count requests, and pauses after each.
	type step struct {
		callers, count int
		took, pause    time.Duration
		problem        api.Code
	}
	for name, row := range map[string]struct {
		steps []step
		node  int
	}{
		"a loop":                   {[]step{{1, 7, slow, pause - 1, ""}}, 2},
		"a loop that is refused":   {[]step{{1, 7, slow, 0, api.CodeNotHeld}}, 2},
		"two loops":                {[]step{{2, 7, slow, 0, ""}}, 2},
		"a loop after a pause":     {[]step{{1, 1, slow, pause, ""}, {1, 7, slow, 0, ""}}, 2},
		"a loop that is long over": {[]step{{1, 7, slow, 0, ""}, {1, 1, fast, busyTime, ""}}, 0},
		"too few":                  {[]step{{1, 6, slow, 0, ""}}, 0},
		"pauses":                   {[]step{{1, 10, slow, pause, ""}}, 0},
		"a fast one between":       {[]step{{1, 6, slow, 0, ""}, {1, 1, fast, 0, ""}, {1, 6, slow, 0, ""}}, 0},
		"many at once":             {[]step{{20, 1, time.Second, 0, ""}}, 0},
	} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			f.checks(c, 1) // a new client would probe other nodes
			for _, s := range row.steps {
				f.slowDown(s.took, s.problem)
				var callers sync.WaitGroup
				for range s.callers {
					callers.Go(func() {
						for range s.count {
							_, _ = c.Check(t.Context(), api.Check{Key: "k", Token: 1}) // some steps are refused
							time.Sleep(s.pause)
						}
					})
				}
				callers.Wait()
			}
			f.nameLeader(nodeURL(2))
			if got := f.checks(c, 1); got != row.node {
				t.Errorf("%s: the next request went to node %d, want %d", name, got, row.node)
			}
		})
	}
}
