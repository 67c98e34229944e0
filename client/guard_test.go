package client

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/api"
)

func TestReleaseIsSentOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		var all sync.WaitGroup
		for range 5 {
			all.Go(func() {
				if err := g.Release(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if n := len(f.seen("/v1/locks/release")); n != 1 {
			t.Errorf("%d releases sent", n)
		}
		if err := g.Err(); !errors.Is(err, ErrReleased) {
			t.Errorf("Err is %v, want ErrReleased", err)
		}
	})
}

func TestAReleaseContinuesAfterItsCallerGaveUp(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		late := make(chan struct{})
		f.react(firstTime("/v1/locks/release", reaction{hang: late}))
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if err := g.Release(gone); !errors.Is(err, context.Canceled) {
			t.Errorf("error %v", err)
		}
		close(late)
		mustRelease(t, g)
		if run := f.holder("a"); run != "" {
			t.Errorf("%s still holds it", run)
		}
	})
}

func TestEachLockCallIsARunOfItsOwn(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		if _, err := c.TryLock(t.Context(), "a"); !errors.Is(err, ErrOccupied) {
			t.Errorf("error %v, want ErrOccupied", err)
		}
		mustRelease(t, g)
	})
}

func TestReleaseOfSeveralLocksReleasesTheRestAfterABreak(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g, err := c.LockAll(t.Context(), []Ref{{Ref: "a"}, {Ref: "b"}, {Ref: "c"}})
		if err != nil {
			t.Fatal(err)
		}
		if tokens := g.Tokens(); len(tokens) != 3 || g.Token() != tokens["c"] {
			t.Errorf("tokens %v, highest %d", tokens, g.Token())
		}
		f.free("b")
		if err := g.Release(t.Context()); !errors.Is(err, ErrTaken) {
			t.Errorf("release says %v, want ErrTaken", err)
		}
		if f.holder("a")+f.holder("c") != "" {
			t.Error("the rest is still held")
		}
	})
}

func TestAGuardOutlivesTheContextOfItsLockCall(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		type key struct{}
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), key{}, "value"))
		g, err := c.Lock(ctx, "a")
		if err != nil {
			t.Fatal(err)
		}
		cancel()
		if g.Err() != nil || g.Context().Value(key{}) != "value" {
			t.Errorf("Err %v, value %v", g.Err(), g.Context().Value(key{}))
		}
		mustRelease(t, g)
	})
}

func TestADowngradeOfALostLockFails(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		if err := g.Downgrade(t.Context(), api.Shared, ""); err != nil {
			t.Error(err)
		}
		f.free("a")
		if err := g.Downgrade(t.Context(), api.Shared, ""); !errors.Is(err, ErrTaken) {
			t.Errorf("error %v", err)
		}
		if err := g.Err(); !errors.Is(err, ErrTaken) {
			t.Errorf("the guard says %v", err)
		}
	})
}

func TestCloseReleasesEverything(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		f.take("b", "other")
		waiting := make(chan error)
		go func() {
			_, err := c.Lock(t.Context(), "b")
			waiting <- err
		}()
		synctest.Wait()
		if err := c.Close(t.Context()); err != nil {
			t.Error(err)
		}
		if err := <-waiting; !errors.Is(err, ErrClosed) {
			t.Errorf("the waiting call says %v", err)
		}
		if !errors.Is(context.Cause(g.Context()), ErrClosed) || f.holder("a") != "" {
			t.Errorf("cause %v, holder %q", context.Cause(g.Context()), f.holder("a"))
		}
		if err := g.Release(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("release says %v", err)
		}
		if _, err := c.Lock(t.Context(), "c"); !errors.Is(err, ErrClosed) {
			t.Errorf("lock says %v", err)
		}
		if _, err := c.KeyGet(t.Context(), "c"); !errors.Is(err, ErrClosed) {
			t.Errorf("get says %v", err)
		}
	})
}

func TestCloseWaitsAtMostForItsContextAndTheTTL(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: testTTL} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			mustLock(t, c, "a")
			f.react(func(*request) reaction { return reaction{cutBefore: true} })
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			if err := c.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("error %v", err)
			}
			if took := time.Since(began); took != want {
				t.Errorf("took %v, want %v", took, want)
			}
		})
	}
}

// lines sends each line that is logged.
type lines struct{ written chan string }

func (l lines) Write(p []byte) (int, error) {
	l.written <- string(bytes.Clone(p))
	return len(p), nil
}

func TestAForgottenGuardIsLoggedAndStaysLocked(t *testing.T) {
	f, log := newFake(t), lines{make(chan string, 1)}
	c := f.client(newClock(), func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	defer f.stop(c)
	kept, released := mustLock(t, c, "kept"), mustLock(t, c, "released")
	mustRelease(t, released)
	forget := func() { mustLock(t, c, "forgotten") }
	forget()
	deadline := time.After(10 * time.Second)
	for {
		runtime.GC()
		select {
		case line := <-log.written:
			if !strings.Contains(line, "names=forgotten") || !strings.Contains(line, "level=ERROR") {
				t.Errorf("logged: %s", line)
			}
			if f.holder("forgotten") == "" {
				t.Error("the lock was released")
			}
			runtime.KeepAlive(kept)
			mustRelease(t, kept)
			return
		case <-deadline:
			t.Fatal("nothing was logged")
		default:
			runtime.Gosched()
		}
	}
}
