package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"lockd/test/testenv"
)

// withDefaultTTL runs test with a guard of a client that has set no TTL.
func withDefaultTTL(t *testing.T, test func(*testing.T, *fake, *Client, *Guard)) {
	testenv.Bubble(t, func(t *testing.T) {
		f := newFake(t)
		c, _ := f.clientWithDelays(0, nil)
		defer f.stop(c)
		test(t, f, c, mustLock(t, c, "a"))
	})
}

func (f *fake) cutOff() { f.react(func(*request) reaction { return reaction{cutBefore: true} }) }

func (f *fake) reconnect() { f.react(func(*request) reaction { return reaction{} }) }

func TestTheDefaultTTLIsRenewedEveryFiveSeconds(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, f *fake, _ *Client, g *Guard) {
		if g.Lease() != time.Minute || g.Left() != 58*time.Second {
			t.Errorf("the lease is %v, and the guard lasts %v", g.Lease(), g.Left())
		}
		time.Sleep(time.Minute + time.Second)
		if got := len(f.seen(keepalivePath)); got != 12 {
			t.Errorf("%d keepalives in a minute, want 12", got)
		}
	})
}

func TestTheDefaultTTLOutlastsAnOutageOf50Seconds(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, f *fake, _ *Client, g *Guard) {
		time.Sleep(5*time.Second - time.Millisecond) // a keepalive is almost due
		f.cutOff()
		time.Sleep(50 * time.Second)
		f.reconnect()
		if time.Sleep(time.Minute); g.Err() != nil {
			t.Error(g.Err())
		}
	})
}

func TestALongerTTLLeavesAFailedNodeAsFast(t *testing.T) {
	for name, fail := range map[string]func(*fake){"crash": (*fake).crash, "silence": (*fake).silence} {
		renewedAfter := func(ttl time.Duration) (took time.Duration) {
			testenv.Bubble(t, func(t *testing.T) {
				f := newFake(t)
				c, _ := f.clientWithDelays(ttl, map[string]time.Duration{"n2:80": time.Hour})
				defer f.stop(c)
				g, began := mustLock(t, c, "a"), time.Now()
				fail(f)
				for g.Lease() <= ttl-time.Since(began) && g.Err() == nil {
					time.Sleep(10 * time.Millisecond)
				}
				took = time.Since(began)
			})
			return took
		}
		if short, long := renewedAfter(testTTL), renewedAfter(DefaultTTL); long > short+100*time.Millisecond {
			t.Errorf("%s: the lease is renewed after %v, and with a TTL of %v after %v", name, long, testTTL, short)
		}
	}
}

func TestAReleaseWaitsNoLongerWithTheDefaultTTL(t *testing.T) {
	for outage, want := range map[time.Duration]time.Duration{
		0: testTTL - testTTL/10, 30 * time.Second: requestTimeout,
	} {
		withDefaultTTL(t, func(t *testing.T, f *fake, _ *Client, g *Guard) {
			f.cutOff()
			time.Sleep(outage)
			began := time.Now()
			if err := g.Succeed(context.Background()); !errors.Is(err, ErrUnavailable) || time.Since(began) != want {
				t.Errorf("got %v after %v, want ErrUnavailable after %v", err, time.Since(began), want)
			}
			f.reconnect()
			time.Sleep(10 * time.Second)
			if err := g.Succeed(context.Background()); err != nil || f.holder("a") != "" {
				t.Errorf("after the outage, the result is %v, and %q holds the lock", err, f.holder("a"))
			}
		})
	}
}

func TestCloseWaitsNoLongerWithTheDefaultTTL(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, f *fake, c *Client, _ *Guard) {
		f.cutOff()
		began := time.Now()
		if err := c.Close(t.Context()); err == nil || time.Since(began) != testTTL {
			t.Errorf("got %v after %v, want an error after %v", err, time.Since(began), testTTL)
		}
	})
}

func TestAnIdleSessionIsClosedAsSoonWithTheDefaultTTL(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, _ *fake, c *Client, g *Guard) {
		if err := g.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(testTTL + time.Second); len(c.openSessions()) > 0 {
			t.Error("the session is still open")
		}
	})
}
