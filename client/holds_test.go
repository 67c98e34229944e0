package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"lockd/api"
)

// waitForBackground waits until the client has finished its background work.
func waitForBackground() {
	time.Sleep(time.Minute)
	synctest.Wait()
}

func TestAnAbandonedAcquireIsWithdrawn(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.take("a", "other")
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if _, err := c.Lock(ctx, "a", WithRun("mine")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v", err)
		}
		waitForBackground()
		acquired, released := f.seen("/v1/locks/acquire"), f.seen("/v1/locks/release")
		if len(released) != 1 || released[0].body.RunID != "mine" || !released[0].body.Withdraw {
			t.Fatalf("%d releases", len(released))
		}
		if b := released[0].body; b.Acked < acquired[0].body.Seq {
			t.Errorf("acked %d does not cover the acquire's seq %d", b.Acked, acquired[0].body.Seq)
		}
		if wait := time.Duration(acquired[0].body.Wait); wait < 3*time.Second || wait > 10*time.Second {
			t.Errorf("the cluster was asked to wait %v for a caller that waits 3s", wait)
		}
	})
}

func TestTheServerEndsALimitedWait(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.take("a", "other")
		f.react(func(r *request) reaction {
			if r.is("/v1/locks/acquire") {
				return reaction{problem: api.CodeOccupied}
			}
			return reaction{}
		})
		if _, err := c.Lock(t.Context(), "a", Wait(2*time.Second)); !errors.Is(err, ErrOccupied) {
			t.Errorf("error %v", err)
		}
		if sent := f.seen("/v1/locks/acquire"); len(sent) != 1 || time.Duration(sent[0].body.Wait) != 2*time.Second {
			t.Errorf("sent %d times, wait %v", len(sent), sent[0].body.Wait)
		}
	})
}

func TestAnAbandonedAcquireOfANamedRunIsReleasedIfItWasGranted(t *testing.T) {
	for _, withdrawal := range []api.Code{"", api.CodeInvalidRequest} { // even if the withdrawal is refused
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			ctx, cancel := context.WithCancel(t.Context())
			f.react(func(r *request) reaction {
				if r.is("/v1/locks/acquire") {
					cancel()
				}
				if r.body.Withdraw {
					return reaction{problem: withdrawal}
				}
				return reaction{cutAfter: r.is("/v1/locks/acquire")}
			})
			if _, err := c.Lock(ctx, "a", WithRun("r")); !errors.Is(err, context.Canceled) {
				t.Errorf("error %v", err)
			}
			time.Sleep(time.Second)
			if run := f.holder("a"); run != "" {
				t.Errorf("%s still holds it", run)
			}
		})
	}
}
