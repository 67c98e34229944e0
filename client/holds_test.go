package client

import (
	"context"
	"errors"
	"slices"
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

func TestAnAbandonedAcquireIsReleasedIfItWasGranted(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		ctx, cancel := context.WithCancel(t.Context())
		f.react(func(r *request) reaction {
			if r.is("/v1/locks/acquire") {
				cancel()
				return reaction{cutAfter: true}
			}
			return reaction{}
		})
		if _, err := c.Lock(ctx, "a"); !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		waitForBackground()
		if run := f.holder("a"); run != "" {
			t.Errorf("%s still holds it", run)
		}
	})
}

// The network delivers a copy of the acquire after its caller gave up.
func TestALateCopyOfAnAbandonedAcquireIsRefused(t *testing.T) {
	for _, busy := range []bool{false, true} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			if busy { // a command without an answer holds back acked
				f.take("z", "other")
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				go c.Lock(ctx, "z")
				synctest.Wait()
			}
			hangAcquire(f, "a")
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := c.Lock(ctx, "a"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("error %v", err)
			}
			time.Sleep(DefaultTTL / 2) // the idle session is still open
			var late fakeAnswer
			for _, r := range f.seen("/v1/locks/acquire") {
				if r.body.Refs[0].Ref == "a" {
					f.mu.Lock()
					late = f.once(r)
					f.mu.Unlock()
				}
			}
			if late.status != api.CodeStaleRequest.Status() || f.holder("a") != "" {
				t.Errorf("the late copy was answered %d and the holder is %q", late.status, f.holder("a"))
			}
		})
	}
}

// hangAcquire makes the nodes lose every acquire of ref.
func hangAcquire(f *fake, ref string) {
	f.react(func(r *request) reaction {
		if r.is("/v1/locks/acquire") && r.body.Refs[0].Ref == ref {
			return reaction{hang: make(chan struct{}), cutBefore: true}
		}
		return reaction{}
	})
}

func TestARefusedTryLockSendsNoRelease(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.take("a", "other")
		if _, err := c.TryLock(t.Context(), "a"); !errors.Is(err, ErrOccupied) {
			t.Errorf("error %v", err)
		}
		waitForBackground()
		if n := len(f.seen("/v1/locks/release")); n != 0 {
			t.Errorf("%d releases of a lock that was not held", n)
		}
	})
}

func TestAnAbandonedAcquireKeepsTheOtherLocksOfItsRun(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a", WithRun("r"))
		f.take("b", "other")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.LockAll(ctx, []Ref{{Ref: "a"}, {Ref: "b"}}, WithRun("r")); err == nil {
			t.Error("granted")
		}
		time.Sleep(time.Second)
		if f.holder("a") != "r" || g.Err() != nil {
			t.Errorf("a is held by %q, the guard says %v", f.holder("a"), g.Err())
		}
		released := f.seen("/v1/locks/release")
		if len(released) != 1 || !slices.Equal(released[0].names(), []string{"b"}) {
			t.Errorf("%d releases", len(released))
		}
		mustRelease(t, g)
		if f.holder("a") != "" {
			t.Error("a is still held")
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

// expectTaken waits until the guard ends with ErrTaken.
func expectTaken(t *testing.T, g *Guard, within time.Duration) {
	t.Helper()
	select {
	case <-g.Context().Done():
		if err := g.Err(); !errors.Is(err, ErrTaken) {
			t.Errorf("the guard says %v, want ErrTaken", err)
		}
	case <-time.After(within):
		t.Errorf("the guard says %v after %v", g.Err(), within)
	}
}

// The answer to the acquire is lost, and the lock is broken before the client asks again. The
// client has learned of the loss when it did not know of the lock yet.
func TestABreakBeforeTheAnswerToTheAcquireEndsTheGuard(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		mustRelease(t, mustLock(t, c, "z")) // opens the session
		again := make(chan struct{})
		first := true
		f.react(func(r *request) reaction {
			lost := first && r.is("/v1/locks/acquire")
			first = first && !lost
			if r.is("/v1/locks/acquire") && !lost {
				return reaction{hang: again}
			}
			return reaction{cutAfter: lost}
		})
		got := make(chan *Guard)
		go func() { got <- mustLock(t, c, "a") }()
		synctest.Wait()
		f.free("a")
		f.take("a", "other")
		time.Sleep(2 * DefaultTTL / 5) // a keepalive tells of the break
		close(again)
		g := <-got
		expectTaken(t, g, time.Second)
		if err := g.Release(t.Context()); !errors.Is(err, ErrTaken) {
			t.Errorf("release says %v", err)
		}
	})
}

// A break ends the guard of a run, but not the run's acquire that is waiting for the same
// lock. When that acquire is abandoned, what it was granted must be released.
func TestAnAcquireAbandonedAfterABreakIsReleased(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a", WithRun("r"))
		f.free("a")
		f.take("a", "other")
		f.react(func(r *request) reaction { return reaction{cutAfter: r.is("/v1/locks/acquire")} })
		ctx, cancel := context.WithCancel(t.Context())
		gaveUp := make(chan error)
		go func() {
			_, err := c.Lock(ctx, "a", WithRun("r"))
			gaveUp <- err
		}()
		expectTaken(t, g, DefaultTTL)
		f.free("a") // the waiting acquire is granted
		time.Sleep(time.Second)
		if run := f.holder("a"); run != "r" {
			t.Fatalf("held by %q", run)
		}
		cancel()
		if err := <-gaveUp; !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		waitForBackground()
		if run := f.holder("a"); run != "" {
			t.Errorf("%s still holds it", run)
		}
		if err := g.Release(t.Context()); !errors.Is(err, ErrTaken) {
			t.Errorf("release says %v", err)
		}
	})
}

// An abandoned acquire may have changed the token of the hold.
func TestABreakIsNoticedAfterAnAbandonedAcquire(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a", WithRun("r"))
		ctx, cancel := context.WithCancel(t.Context())
		f.react(func(r *request) reaction {
			if r.is("/v1/locks/acquire") {
				cancel()
			}
			return reaction{cutAfter: r.is("/v1/locks/acquire")}
		})
		if _, err := c.Lock(ctx, "a", WithRun("r")); !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		f.react(nil)
		other := mustLock(t, c, "other")
		f.free("other")
		expectTaken(t, other, DefaultTTL)
		if err := other.Release(t.Context()); !errors.Is(err, ErrTaken) {
			t.Errorf("release says %v", err)
		}
		synctest.Wait()
		if err := g.Err(); err != nil {
			t.Fatalf("lost when another lock was broken: %v", err)
		}
		before := len(f.seen("/v1/locks/release"))
		f.free("a")
		expectTaken(t, g, DefaultTTL)
		waitForBackground()
		if n := len(f.seen("/v1/locks/release")) - before; n != 1 {
			t.Errorf("%d releases, want one of what the abandoned acquire may hold", n)
		}
		if err := g.Release(t.Context()); !errors.Is(err, ErrTaken) {
			t.Errorf("release says %v", err)
		}
	})
}

func TestAnAbandonedAcquireOfANamedRunIsReleasedIfItWasGranted(t *testing.T) {
	for _, withdrawal := range []api.Code{"", api.CodeInvalidRequest} { // at level 2 and at level 1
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
