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

func errorOf[T any](_ T, err error) error { return err }

func TestALossThatTheClientCausesIsKnownAtOnce(t *testing.T) {
	ctx, c := within(t), unwarned(t)
	for name, take := range map[string]func(name string, token uint64) error{
		"another TTL": func(n string, _ uint64) error {
			return errorOf(c.RLock(ctx, n, client.WithRun(n), client.TTL(time.Minute)))
		},
		"a downgrade by another guard": func(n string, _ uint64) error {
			return must[*client.Guard](t)(c.Lock(ctx, n, client.WithRun(n))).Downgrade(ctx, api.Shared, "")
		},
		"RunRelease": func(n string, _ uint64) error { return errorOf(c.RunRelease(ctx, n)) },
		"LockRelease": func(n string, _ uint64) error {
			return errorOf(c.LockRelease(ctx, api.LockRelease{Refs: []api.LockGive{{Ref: "/" + n}}, RunID: n}))
		},
		"LockDowngrade": func(n string, _ uint64) error {
			return errorOf(c.LockDowngrade(ctx, api.LockDowngrade{Ref: n, RunID: n}))
		},
		"LockAcquire": func(n string, _ uint64) error {
			return errorOf(c.LockAcquire(ctx, api.LockAcquire{Ref: n, RunID: n, TTL: api.Duration(time.Second)}))
		},
		"LockBreak": func(n string, token uint64) error {
			return errorOf(c.LockBreak(ctx, api.LockBreak{Ref: n, Token: token, Reason: "a test"}))
		},
		"SessionClose": func(n string, _ uint64) error {
			return errorOf(c.SessionClose(ctx, must[*api.LockState](t)(c.LockGet(ctx, n)).Holders[0].Session))
		},
	} {
		g := must[*client.Guard](t)(c.Lock(ctx, name, client.WithRun(name)))
		if err := take(name, g.Token()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if cause := context.Cause(g.Context()); !errors.Is(cause, client.ErrLost) {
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
		valid := must[*api.Checked](t)(c.Check(ctx, api.Check{Ref: "spared", Token: g.Token()})).Valid
		if g.Err() != nil || !valid {
			t.Fatalf("after %s: %v, valid %t", after, g.Err(), valid)
		}
	}
	must[*client.Guard](t)(foreign.Lock(ctx, "spared", run))
	must[*api.ReleasedCount](t)(foreign.RunRelease(ctx, "spared"))
	check("the same run in another cluster")

	upgrade := must[*client.Guard](t)(c.Lock(ctx, "spared", run))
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
	abandonUpgrade(t, other, "abandoned")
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
	must[*api.KeyReleased](t)(c.KeyRelease(ctx, api.KeyRelease{Key: "again", RunID: "again"}))
	release(t, must[*client.Guard](t)(c.AcquireKey(ctx, "again", client.WithRun("again"))))
	release(t, must[*client.Guard](t)(c.AcquireKey(ctx, "again", client.NoWait())))
	if err := lost.Release(ctx); !errors.Is(err, client.ErrTaken) {
		t.Errorf("the lost guard says %v", err)
	}
}
