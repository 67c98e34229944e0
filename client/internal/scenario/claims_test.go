package scenario

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"lockd/client"
	"lockd/test/testenv"
)

const (
	neither = "succeeded false, failures 0"
	success = "succeeded true, failures 0"
)

// guardEndings are ways to work under a guard. own is closed afterwards, as by a deferred Close.
var guardEndings = map[string]struct {
	work func(b block)
	// plain is the record of a lock without options, and kept that of one with KeepOnFailure.
	plain, kept string
}{
	"Release after an error":   {func(b block) { defer b.guard.Release(b.ctx) }, neither, keptUnclaimed},
	"Release after a panic":    {func(b block) { defer b.guard.Release(b.ctx); panic(7) }, neither, keptUnclaimed},
	"Release when cancelled":   {func(b block) { b.cancel(); _ = b.guard.Release(b.ctx) }, neither, keptUnclaimed},
	"only Close after a panic": {func(block) { panic(7) }, neither, keptUnclaimed},
	"Abandon":                  {func(b block) { check(b.t, b.guard.Abandon(b.ctx)) }, neither, neither},
	"Abandon when cancelled":   {func(b block) { b.cancel(); _ = b.guard.Abandon(b.ctx) }, neither, neither},
	"Fail with nil":            {func(b block) { check(b.t, b.guard.Fail(b.ctx, nil)) }, success, success},
	"Succeed when cancelled":   {func(b block) { b.cancel(); _ = b.guard.Succeed(b.ctx) }, success, success},
	"Succeed twice, and Release": {func(b block) {
		check(b.t, errors.Join(b.guard.Succeed(b.ctx), b.guard.Succeed(b.ctx), b.guard.Release(b.ctx)))
	}, success, success},
	"Succeed after Release": {func(b block) {
		check(b.t, b.guard.Release(b.ctx))
		b.wantNoSuccess(client.ErrReleased)
	}, neither, keptUnclaimed},
	"Succeed after Close": {func(b block) {
		check(b.t, b.own.Close(b.ctx))
		b.wantNoSuccess(client.ErrClosed)
	}, neither, keptUnclaimed},
	"Succeed after a break": {func(b block) {
		b.ctx = b.guard.Context()
		check(b.t, b.loseLock())
		b.wantNoSuccess(client.ErrLost)
	}, neither, keptBroken},
}

func (b block) wantNoSuccess(want error) {
	if err := b.guard.Succeed(b.t.Context()); !errors.Is(err, want) {
		b.t.Errorf("Succeed returned %v, want %v", err, want)
	}
}

func TestOnlyAClaimIsASuccess(t *testing.T) {
	for name, ending := range guardEndings {
		for keep, want := range map[time.Duration]string{0: ending.plain, time.Hour: ending.kept} {
			t.Run(name+"/"+keep.String(), func(t *testing.T) {
				testenv.Bubble(t, func(t *testing.T) {
					w := newWorld(t)
					defer w.close()
					own, _ := w.client("A")
					other, _ := w.client("B")
					_, err := other.ResourceSet(t.Context(), "a", nil)
					check(t, err)
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					guard, err := own.Lock(ctx, "a", client.KeepOnFailure(keep))
					check(t, err)
					func() {
						defer func() { _ = recover() }()
						defer func() { check(t, own.Close(t.Context())) }()
						ending.work(block{t, ctx, cancel, guard, own, other})
					}()
					if got := recordOf(t, other); got != want {
						t.Errorf("got %q, want %q", got, want)
					}
					if strings.Count(w.log, "Guard.Succeed") != strings.Count(want, "without a claim") {
						t.Errorf("the log is %q", w.log)
					}
				})
			})
		}
	}
}

func TestCloseKeepsAKeyAndAllReferencesOfAGuard(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.close()
		own, _ := w.client("A")
		other, _ := w.client("B")
		keep := client.KeepOnFailure(time.Hour)
		_, err := own.AcquireKey(t.Context(), "k", keep)
		check(t, err)
		_, err = own.LockAll(t.Context(), []client.Ref{{Ref: "a"}, {Ref: "b"}}, keep, client.OwnSession())
		check(t, err)
		check(t, own.Close(t.Context()))
		key, err := other.KeyGet(t.Context(), "k")
		check(t, err)
		if a, b := w.read("a").Holders, w.read("b").Holders; len(a) != 1 || len(b) != 1 || len(key.Holders) != 1 {
			t.Errorf("a is held by %v, b by %v, and the key by %v", a, b, key.Holders)
		}
	})
}

func TestCloseLeavesASessionToExpireIfItCannotReportAFailure(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.close()
		own, _ := w.client("A")
		_, err := own.Lock(t.Context(), "a", client.KeepOnFailure(time.Hour), client.TTL(time.Minute))
		check(t, err)
		w.do([]string{"drop", "A", "release"})
		if err := own.Close(t.Context()); err == nil {
			t.Error("Close returned nil")
		}
		time.Sleep(2 * time.Minute)
		if holders := w.read("a").Holders; len(holders) != 1 || !holders[0].Kept {
			t.Errorf("the holders are %+v", holders)
		}
	})
}

// configured returns a client whose configuration begins as that of client.Default does.
func (w *world) configured(ttl time.Duration) *client.Client {
	config := client.ConfigFromEnv()
	if ttl != 0 {
		config.TTL = ttl
	}
	config.Credentials, config.TokenFile, config.Addrs = "", "", []string{"http://" + host}
	config.DialContext, config.PlainHTTP = newLink(w.t, w.node).dial, true
	config.Logger = slog.New(slog.DiscardHandler)
	c, err := client.New(config)
	check(w.t, err)
	useVirtualClock(c)
	w.clients["A"] = c
	return c
}

func TestCampaignHasAShorterDefaultTTL(t *testing.T) {
	for _, c := range []struct {
		way                    string
		ofClient, ofCall, want time.Duration
	}{
		{"WithLock", 0, 0, time.Minute},
		{"Campaign", 0, 0, 15 * time.Second},
		{"Campaign", time.Minute, 0, time.Minute},
		{"Campaign", 0, time.Minute, time.Minute},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.close()
			var options []client.Option
			if c.ofCall != 0 {
				options = append(options, client.TTL(c.ofCall))
			}
			own := w.configured(c.ofClient)
			err := waysToWork[c.way](own, t.Context(), "a", func(_ context.Context, g *client.Guard) error {
				if got := g.Lease().Round(time.Second); got != c.want {
					t.Errorf("%+v: the lease is %v", c, got)
				}
				return nil
			}, options...)
			check(t, err)
		})
	}
}

func TestALeaderCanLockItsNameAgainInItsRun(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.close()
		own := w.configured(0)
		ctx, cancel := context.WithCancel(t.Context())
		_ = own.Campaign(ctx, "a", func(ctx context.Context, leader *client.Guard) error {
			defer cancel()
			inner, err := own.Lock(ctx, "a", client.WithRun(leader.Run()), client.Wait(time.Minute))
			check(t, err)
			check(t, errors.Join(inner.Release(ctx), leader.Err()))
			return nil
		})
	})
}
