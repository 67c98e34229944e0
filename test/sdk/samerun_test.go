package sdk

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
)

// A queue delivers one task to several workers of a pool.
func TestTheStepsOfWorkersWithOneRunIDNeverOverlap(t *testing.T) {
	ctx, c := within(t), connect(t)
	var atWork, overlaps atomic.Int32
	var workers sync.WaitGroup
	for _, ttl := range []client.Option{nil, nil, client.TTL(time.Hour)} {
		workers.Go(func() {
			for range 10 {
				g, err := c.AcquireKey(ctx, "tenant-4", client.WithRun("task-7"), client.Wait(20*time.Second), ttl)
				if err != nil {
					t.Error(err)
					return
				}
				atWork.Add(1)
				for range 3 {
					_, err := c.Check(ctx, api.Check{Key: "tenant-4", Token: g.Token()}) // a step of the work
					if err != nil || atWork.Load() > 1 {
						overlaps.Add(1)
					}
				}
				atWork.Add(-1)
				if err := g.Succeed(ctx); err != nil {
					t.Error(err)
				}
			}
		})
	}
	workers.Wait()
	if n := overlaps.Load(); n > 0 {
		t.Errorf("%d of 90 steps have overlapped", n)
	}
}

func TestWorkUnderATreeLockCanLockAndSelectInItsRun(t *testing.T) {
	ctx, c, run := within(t), connect(t), client.WithRun("nested")
	for _, ref := range []string{"nested/tree/device", "nested/pool/device"} {
		must[*api.ResourceChanged](t)(c.ResourceSet(ctx, ref, api.Labels{}))
		defer func() { must[*api.ResourceChanged](t)(c.ResourceRemove(ctx, ref)) }()
	}
	err := c.WithLock(ctx, "nested/tree", func(ctx context.Context, _ *client.Guard) error {
		release(t, must[*client.Guard](t)(c.Lock(ctx, "nested/tree/device", run)))
		release(t, must[*client.Guard](t)(c.Lock(ctx, "nested/pool", run, client.Where())))
		_, err := c.Lock(ctx, "nested/tree", run, client.Where())
		if refused, ok := errors.AsType[*client.Error](err); !ok || !refused.Problem.SameRun || ctx.Err() != nil {
			t.Errorf("a selector below the run's own tree: %v", err)
		}
		return nil
	}, run, client.Tree())
	if err != nil {
		t.Error(err)
	}
}

func TestTheSessionsOfRawCallsAreOneClient(t *testing.T) {
	ctx, c, other := within(t), connect(t), connect(t)
	open := api.SessionOpen{TTL: api.Duration(time.Minute)}
	acquireIn := func(c *client.Client, session string) error {
		return errorOf(c.LockAcquire(ctx, api.LockAcquire{Ref: "raw", RunID: "raw", Session: session}))
	}
	first := must[*api.SessionOpened](t)(c.SessionOpen(ctx, open)).ID
	second := must[*api.SessionOpened](t)(c.SessionOpen(ctx, open)).ID
	foreign := must[*api.SessionOpened](t)(other.SessionOpen(ctx, open)).ID
	if err := errors.Join(acquireIn(c, first), acquireIn(c, second)); err != nil {
		t.Fatalf("the hold has not moved: %v", err)
	}
	for who, err := range map[string]error{
		"another client": acquireIn(other, foreign), "a guard": errorOf(c.TryLock(ctx, "raw", client.WithRun("raw"))),
	} {
		if !errors.Is(err, client.ErrOccupied) {
			t.Errorf("%s: %v", who, err)
		}
	}
	must[*api.LockAcquired](t)(c.LockAcquire(ctx, api.LockAcquire{Ref: "raw", RunID: "raw", Persistent: true}))
	must[*api.LockReleased](t)(c.LockRelease(ctx, api.LockRelease{Ref: "raw", RunID: "raw"}))
	must[*api.KeyAcquired](t)(c.KeyAcquire(ctx, api.KeyAcquire{Key: "raw", RunID: "raw", Session: first}))
	must[*api.KeyReleased](t)(c.KeyRelease(ctx, api.KeyRelease{Key: "raw", RunID: "raw"}))
	if err := errors.Join(acquireIn(c, first), errorOf(c.RunRelease(ctx, "raw"))); err != nil {
		t.Error(err)
	}
}
