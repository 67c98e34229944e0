package scenario

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"lockd/client"
	"lockd/test/testenv"
)

func TestTheNextLeaderStartsWhenTheLeaderOfAClosedClientHasStopped(t *testing.T) {
	for name, c := range map[string]struct{ stopping, closeTakes, nextLeads time.Duration }{
		"at once":        {0, 0, 0},
		"after a second": {time.Second, time.Second, time.Second},
		"after its TTL":  {40 * time.Second, 2 * time.Second, 40 * time.Second},
		"after minutes":  {3 * time.Minute, 2 * time.Second, 3 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				w := newWorld(t)
				defer w.close()
				leader, _ := w.client("A")
				rival, _ := w.client("B")
				lead := func(ctx context.Context, _ *client.Guard) error {
					<-ctx.Done()
					time.Sleep(c.stopping)
					return nil
				}
				var campaign sync.WaitGroup
				defer campaign.Wait()
				campaign.Go(func() {
					err := leader.Campaign(t.Context(), "a", lead, client.TTL(time.Second))
					if !errors.Is(err, client.ErrClosed) {
						t.Errorf("Campaign returned %v", err)
					}
				})
				settle()

				began := time.Now()
				check(t, leader.Close(t.Context()))
				if took := time.Since(began).Round(time.Second); took != c.closeTakes {
					t.Errorf("Close took %v, want %v", took, c.closeTakes)
				}
				if warned := w.hasLogged("its locks stay held"); warned != (c.stopping > c.closeTakes) {
					t.Errorf("Close has warned: %v", warned)
				}
				guard, err := rival.Lock(t.Context(), "a")
				check(t, err)
				if took := time.Since(began).Round(time.Second); took != c.nextLeads {
					t.Errorf("the rival leads after %v, want %v", took, c.nextLeads)
				}
				check(t, guard.Release(t.Context()))
			})
		})
	}
}

func TestCloseReturnsWhenNestedBlocksHaveReleasedTheirLocks(t *testing.T) {
	for _, outer := range []string{"WithLock", "Campaign"} {
		for _, inner := range []string{"WithLock", "Campaign"} {
			t.Run(outer+"/"+inner, func(t *testing.T) {
				testenv.Bubble(t, func(t *testing.T) {
					w := newWorld(t)
					defer w.close()
					own, _ := w.client("A")
					var blocks sync.WaitGroup
					defer blocks.Wait()
					blocks.Go(func() {
						err := waysToWork[outer](own, t.Context(), "a", func(ctx context.Context, _ *client.Guard) error {
							return waysToWork[inner](own, ctx, "b", workUntilDone)
						})
						if !errors.Is(err, client.ErrClosed) {
							t.Errorf("the outer block returned %v", err)
						}
					})
					settle()
					check(t, own.Close(t.Context()))
					if a, b := w.read("a").Holders, w.read("b").Holders; len(a)+len(b) > 0 {
						t.Errorf("after Close, a is held by %v, and b by %v", a, b)
					}
				})
			})
		}
	}
}

// The program may exit when one block returns, although another one is still stopping.
func TestABlockOfAClosedClientReleasesItsLockWhileAnotherStillWorks(t *testing.T) {
	for result, want := range map[error]string{
		nil: keptUnclaimed, errWork: "succeeded false, failures 0, kept: disk full",
	} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.close()
			own, _ := w.client("A")
			other, _ := w.client("B")
			_, err := other.ResourceSet(t.Context(), "a", nil)
			check(t, err)
			var background sync.WaitGroup
			defer background.Wait()
			background.Go(func() {
				_ = own.WithLock(t.Context(), "b", func(context.Context, *client.Guard) error {
					time.Sleep(30 * time.Second)
					return nil
				})
			})
			settle()
			_ = own.WithLock(t.Context(), "a", func(ctx context.Context, guard *client.Guard) error {
				background.Go(func() { check(t, own.Close(t.Context())) })
				return errors.Join(workUntilDone(ctx, guard), result)
			}, client.KeepOnFailure(time.Hour))
			if got := recordOf(t, other); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			if len(w.read("b").Holders) != 1 {
				t.Error("the block that still works has lost its lock")
			}
		})
	}
}

func TestAClosedClientLeavesTheQueuesWhileABlockStillWorks(t *testing.T) {
	for name, options := range map[string][]client.Option{
		"its own run": nil, "a named run": {client.WithRun("job")}, "another session": {client.TTL(time.Minute)},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				w := newWorld(t)
				defer w.close()
				own, _ := w.client("A")
				other, _ := w.client("B")
				_, err := other.Lock(t.Context(), "b")
				check(t, err)
				var waiting sync.WaitGroup
				defer waiting.Wait()
				_ = own.WithLock(t.Context(), "a", func(context.Context, *client.Guard) error {
					waiting.Go(func() { _, _ = own.Lock(t.Context(), "b", options...) })
					settle()
					check(t, own.Close(t.Context()))
					settle()
					holders, waiters := w.read("a").Holders, w.read("b").Waiters
					if len(holders) != 1 || len(waiters) > 0 {
						t.Errorf("a is held by %v, and %v wait for b", holders, waiters)
					}
					return nil
				})
			})
		})
	}
}

func workUntilDone(ctx context.Context, _ *client.Guard) error {
	<-ctx.Done()
	return nil
}

func TestABrokenLockIsFreeWhenTheBlockOfAClosedClientHasReturned(t *testing.T) {
	const stopping = 5 * time.Second
	for _, way := range []string{"WithLock", "Campaign"} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.close()
			own, _ := w.client("A")
			rival, _ := w.client("B")
			var blocks sync.WaitGroup
			defer blocks.Wait()
			blocks.Go(func() { // it keeps the sessions open
				_ = own.WithLock(t.Context(), "b", func(context.Context, *client.Guard) error {
					time.Sleep(30 * time.Second)
					return nil
				})
			})
			lost := make(chan time.Time, 1)
			blocks.Go(func() {
				_ = waysToWork[way](own, t.Context(), "a", func(ctx context.Context, _ *client.Guard) error {
					<-ctx.Done()
					lost <- time.Now()
					time.Sleep(stopping)
					return nil
				}, client.TTL(time.Second))
			})
			settle()
			w.do([]string{"other", "break", "a"})
			lostAt := <-lost
			check(t, own.Close(t.Context()))
			guard, err := rival.Lock(t.Context(), "a")
			check(t, err)
			if took := time.Since(lostAt).Round(time.Second); took != stopping {
				t.Errorf("%s: the rival has the lock after %v, want %v", way, took, stopping)
			}
			check(t, guard.Release(t.Context()))
		})
	}
}
