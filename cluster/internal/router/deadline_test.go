package router

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAWaitFollowsItsDeadlineWhileThatMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		// The cluster makes progress for five seconds, and a wait lasts two seconds beyond the last sign of it.
		deadline := Deadline(func(began time.Time) time.Time {
			return began.Add(min(time.Since(began), 5*time.Second) + 2*time.Second)
		})
		ctx, cancel := deadline.Limit(t.Context())
		defer cancel()
		if <-ctx.Done(); time.Since(began) != 7*time.Second {
			t.Errorf("the wait took %v", time.Since(began))
		}
	})
}
