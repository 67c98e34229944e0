package sdk

import (
	"context"
	"errors"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
)

// unwarned returns a client that the node tells of a loss only in 20 minutes.
func unwarned(t *testing.T) *client.Client {
	c, _ := wired(t, func(cfg *client.Config) { cfg.PlainHTTP, cfg.TTL = true, time.Hour })
	return c
}

// under returns a context that re-enters the lock of g, and ends like that of within.
func under(t *testing.T, g *client.Guard) context.Context {
	deadline, _ := within(t).Deadline()
	ctx, cancel := context.WithDeadline(context.WithoutCancel(g.Context()), deadline)
	t.Cleanup(cancel)
	return ctx
}

func errorOf[T any](_ T, err error) error { return err }

func TestAGuardLearnsOfALossThatItsClientCauses(t *testing.T) {
	ctx, c := within(t), connect(t)
	sessionOf := func(ref string) string { return must[*api.LockState](t)(c.LockGet(ctx, ref)).Holders[0].Session }
	for name, take := range map[string]func(name string, g *client.Guard) error{
		"a downgrade by another guard": func(n string, g *client.Guard) error {
			return must[*client.Guard](t)(c.Lock(under(t, g), n, client.WithRun(n))).Downgrade(ctx, api.Shared, "")
		},
		"RunReleaseIn": func(n string, _ *client.Guard) error { return errorOf(c.RunReleaseIn(ctx, n, sessionOf(n))) },
		"LockRelease with the token": func(n string, g *client.Guard) error {
			gives := []api.LockGive{{Ref: "/" + n, Token: g.Token()}}
			return errorOf(c.LockRelease(ctx, api.LockRelease{Refs: gives, RunID: n}))
		},
		"LockRelease with the session": func(n string, _ *client.Guard) error {
			return errorOf(c.LockRelease(ctx, api.LockRelease{Ref: n, RunID: n, Session: sessionOf(n)}))
		},
		"LockDowngrade": func(n string, _ *client.Guard) error {
			return errorOf(c.LockDowngrade(ctx, api.LockDowngrade{Ref: n, RunID: n}))
		},
		"LockBreak": func(n string, g *client.Guard) error {
			return errorOf(c.LockBreak(ctx, api.LockBreak{Ref: n, Token: g.Token(), Reason: "a test"}))
		},
		"SessionClose": func(n string, _ *client.Guard) error {
			return errorOf(c.SessionClose(ctx, sessionOf(n)))
		},
	} {
		g := must[*client.Guard](t)(c.Lock(ctx, name, client.WithRun(name)))
		if err := take(name, g); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if cause := ended(t, g); !errors.Is(cause, client.ErrLost) {
			t.Errorf("%s: the guard says %v", name, cause)
		}
	}
}

func TestAGuardThatStillHoldsItsLockDoesNotEnd(t *testing.T) {
	nodes := must[[]*lockd](t)(startCluster(1))
	t.Cleanup(func() { stopAll(t, nodes) })
	ctx, c, other, foreign := within(t), unwarned(t), unwarned(t), connect(t, nodes[0].url)
	run := client.WithRun("spared")
	g := must[*client.Guard](t)(c.RLock(ctx, "spared", run))
	check := func(after string) {
		t.Helper()
		_, err := c.Check(ctx, api.Check{Ref: "spared", Token: g.Token()})
		if err := errors.Join(err, g.Err()); err != nil {
			t.Fatalf("after %s: %v", after, err)
		}
	}
	token := must[*client.Guard](t)(foreign.Lock(under(t, g), "spared", run)).Token()
	must[*api.LockReleased](t)(foreign.LockRelease(ctx, api.LockRelease{Ref: "spared", RunID: "spared", Token: token}))
	check("the same run in another cluster")

	upgrade := must[*client.Guard](t)(c.Lock(under(t, g), "spared", run))
	if err := upgrade.Downgrade(ctx, api.Shared, ""); err != nil {
		t.Fatal(err)
	}
	release(t, upgrade)
	check("an upgrade and its downgrade")

	reader := must[*client.Guard](t)(other.RLock(ctx, "spared"))
	if _, err := other.TryLock(ctx, "spared", run); !errors.Is(err, client.ErrOccupied) {
		t.Fatal(err)
	}
	check("a refused upgrade by another client")
	release(t, reader)
	release(t, g)
}

func TestAnUpgradeThatAnotherClientAbandonsKeepsTheSharedHold(t *testing.T) {
	ctx, c, other := within(t), unwarned(t), unwarned(t)
	run := client.WithRun("abandoned")
	g := must[*client.Guard](t)(c.RLock(ctx, "abandoned", run))
	reader := must[*client.Guard](t)(other.RLock(ctx, "abandoned"))
	abandonUpgrade(t, ctx, other, "abandoned")
	// This call begins only when the client has cleaned up.
	if _, err := other.TryLock(ctx, "abandoned", run); !errors.Is(err, client.ErrOccupied) {
		t.Fatal(err)
	}
	if state := must[*api.LockState](t)(c.LockGet(ctx, "abandoned")); len(state.Waiters) > 0 {
		t.Error("the upgrade still waits")
	}
	release(t, g)
	release(t, reader)
}

func TestAWithdrawalEndsNoGuard(t *testing.T) {
	ctx, c := within(t), unwarned(t)
	g := must[*client.Guard](t)(c.RLock(ctx, "withdrawal", client.WithRun("withdrawal")))
	_, err := c.LockRelease(ctx, api.LockRelease{Ref: "withdrawal", RunID: "withdrawal", Withdraw: true})
	if !errors.Is(err, client.ErrNotHeld) {
		t.Errorf("error %v", err)
	}
	release(t, g)
}

func TestALostGuardDoesNotKeepTheNextHoldOfItsRun(t *testing.T) {
	ctx, c := within(t), unwarned(t)
	lost := must[*client.Guard](t)(c.AcquireKey(ctx, "again", client.WithRun("again")))
	must[*api.KeyReleased](t)(c.KeyRelease(ctx, api.KeyRelease{Key: "again", RunID: "again", Token: lost.Token()}))
	release(t, must[*client.Guard](t)(c.AcquireKey(ctx, "again", client.WithRun("again"))))
	release(t, must[*client.Guard](t)(c.AcquireKey(ctx, "again", client.NoWait())))
	if err := lost.Release(ctx); !errors.Is(err, client.ErrTaken) {
		t.Errorf("the lost guard says %v", err)
	}
}
