package chans

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestTrySendDropsWhatDoesNotFit(t *testing.T) {
	c := make(chan int, 1)
	TrySend(c, 1)
	TrySend(c, 2)
	if got := <-c; got != 1 || len(c) != 0 {
		t.Errorf("received %d, and %d more wait", got, len(c))
	}
}

func TestSleepEndsWithItsTimeOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if !Sleep(ctx, 2*time.Second) || time.Since(began) != 2*time.Second {
			t.Errorf("the first sleep failed, or ended after %v", time.Since(began))
		}
		if Sleep(ctx, 2*time.Second) || time.Since(began) != 3*time.Second {
			t.Errorf("the second sleep succeeded, or ended after %v", time.Since(began))
		}
	})
}
