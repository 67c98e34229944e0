package client

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
	"lockd/internal/patience"
)

func (r *request) isCommand() bool {
	return r.method != http.MethodGet && !strings.HasSuffix(r.path, "/keepalive")
}

// after returns a reaction that delays a request by d.
func after(d time.Duration) reaction {
	over := make(chan struct{})
	time.AfterFunc(d, func() { close(over) })
	return reaction{hang: over}
}

func commandsTake(d time.Duration) func(*request) reaction {
	return func(r *request) reaction {
		if r.isCommand() {
			return after(d)
		}
		return reaction{}
	}
}

// Each command takes longer than the TTL, also the ones that open and close the session.
func TestSlowCommandsAreSentOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(commandsTake(24 * time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		g, err := c.TryLock(ctx, "a")
		if err != nil {
			t.Fatal(err)
		}
		mustRelease(t, g)
		if _, err := c.KeyRelease(ctx, api.KeyRelease{Key: "k", RunID: "r"}); !errors.Is(err, ErrNotHeld) {
			t.Errorf("a command without a seq: %v", err)
		}
		if err := c.Close(ctx); err != nil {
			t.Error(err)
		}
		for _, path := range []string{"/v1/sessions", "/v1/locks/acquire", "/v1/locks/release", "/v1/sessions/s1"} {
			if n := len(f.seen(path)); n != 1 {
				t.Errorf("%s was sent %d times", path, n)
			}
		}
	})
}

func TestASessionThatExpiredBeforeItsAnswerCameIsNotUsed(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		slow := firstTime("/v1/sessions", after(20*time.Second))
		f.react(func(r *request) reaction {
			if r.is("/v1/sessions/s1/keepalive") {
				return reaction{problem: api.CodeSessionNotFound}
			}
			return slow(r)
		})
		mustRelease(t, mustLock(t, c, "a", Latest()))
		if sent := f.seen("/v1/locks/acquire"); len(sent) != 1 || sent[0].body.Session != "s2" {
			t.Errorf("%d acquires, the first in session %s", len(sent), sent[0].body.Session)
		}
	})
}

func TestACommandLeavesANodeThatStopsAnsweringOrNeverDecides(t *testing.T) {
	for _, tc := range []struct{ hangsAfter, atLeast, atMost time.Duration }{
		{0, 0, 3500 * time.Millisecond},
		{10 * time.Second, 10 * time.Second, 13500 * time.Millisecond},
		{time.Hour, wire.CommandTimeout, wire.CommandTimeout},
	} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			began := time.Now()
			f.react(func(r *request) reaction {
				if r.node == 0 && !r.is(probePath) && (r.isCommand() || time.Since(began) >= tc.hangsAfter) {
					return reaction{hang: make(chan struct{})}
				}
				return reaction{}
			})
			_, err := c.KeyAcquire(t.Context(), api.KeyAcquire{Key: "k", Persistent: true, RunID: "r"})
			if took := time.Since(began); err != nil || took < tc.atLeast || took > tc.atMost {
				t.Errorf("the node hangs after %v: %v after %v", tc.hangsAfter, err, took)
			}
		})
	}
}

// The commands are refused all the time, with a pause that is longer than the TTL.
func TestAGuardOutlastsAStallOfAllDisks(t *testing.T) {
	for _, refusedAfter := range []time.Duration{0, 25 * time.Second} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			kept, released := mustLock(t, c, "kept"), mustLock(t, c, "released")
			began := time.Now()
			f.react(func(r *request) reaction {
				if !r.isCommand() || time.Since(began) > 90*time.Second {
					return reaction{}
				}
				re := after(refusedAfter)
				re.problem, re.header = api.CodeOutcomeUnknown, map[string]string{"Retry-After": "20"}
				return re
			})
			mustRelease(t, released)
			mustRelease(t, kept)
			last := began
			for _, r := range f.seen("/v1/sessions/s1/keepalive") {
				if gap := r.at.Sub(last); gap > testTTL/3 {
					t.Errorf("refusals after %v: a keepalive came after %v", refusedAfter, gap)
				}
				last = r.at
			}
		})
	}
}

func TestOnlyANodeThatWorksOnACommandExtendsThePatience(t *testing.T) {
	const s = time.Second
	noLeader := map[string]string{api.HeaderLeader: ""}
	for name, tc := range map[string]struct {
		command func() reaction
		header  map[string]string
		want    error
		took    time.Duration
	}{
		"slow disks":    {func() reaction { return after(20 * s) }, nil, nil, 20 * s},
		"slow election": {func() reaction { return after(20 * s) }, noLeader, nil, 20 * s},
		"no leader": {func() reaction {
			return reaction{hang: after(3500 * time.Millisecond).hang, problem: api.CodeNoLeader}
		}, noLeader, context.DeadlineExceeded, 5 * s},
	} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			f.react(func(r *request) reaction {
				if r.isCommand() {
					return tc.command()
				}
				return reaction{header: tc.header}
			})
			began := time.Now()
			ctx, cancel := patience.WithTimeout(t.Context(), 5*s, 5*s, time.Minute)
			defer cancel()
			_, err := c.KeyAcquire(ctx, api.KeyAcquire{Key: "k", Persistent: true, RunID: "r"})
			if took := time.Since(began); !errors.Is(err, tc.want) || took != tc.took {
				t.Errorf("%s: %v after %v", name, err, took)
			}
		})
	}
}
