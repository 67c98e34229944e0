package sdk

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"lockd/api"
	"lockd/client"
)

// delay holds back one request, or its answer, in a proxy.
type delay struct {
	path     string
	isAnswer bool
	// reached is closed when the proxy holds it back, until resume is called.
	reached, resumed chan struct{}
	resume           func()
}

// delayed returns a client, and a function that delays its next request to a path or the answer.
func delayed(t *testing.T) (*client.Client, func(path string, isAnswer bool) *delay) {
	var armed atomic.Pointer[delay]
	url := behind(t, func(next http.Handler) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if d := armed.Load(); d != nil && d.path == r.URL.Path && armed.CompareAndSwap(d, nil) {
				d.serve(w, r, next)
				return
			}
			next.ServeHTTP(w, r)
		}
	})
	c, _ := wired(t, func(cfg *client.Config) { cfg.Addrs, cfg.PlainHTTP = []string{url}, true })
	return c, func(path string, isAnswer bool) *delay {
		d := &delay{path: path, isAnswer: isAnswer, reached: make(chan struct{}), resumed: make(chan struct{})}
		d.resume = sync.OnceFunc(func() { close(d.resumed) })
		t.Cleanup(d.resume)
		armed.Store(d)
		return d
	}
}

func (d *delay) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if !d.isAnswer {
		close(d.reached)
		<-d.resumed
		next.ServeHTTP(w, r)
		return
	}
	answer := httptest.NewRecorder()
	next.ServeHTTP(answer, r)
	close(d.reached)
	<-d.resumed
	for name, values := range answer.Header() {
		w.Header()[name] = values
	}
	w.WriteHeader(answer.Code)
	_, _ = answer.Body.WriteTo(w) // the client notices a failure
}

// lockLater takes the lock in the background. The function that it returns waits for the guard.
func lockLater(
	t *testing.T, ctx context.Context, c *client.Client, name string, opts ...client.Option,
) func() *client.Guard {
	var g *client.Guard
	var err error
	var locking sync.WaitGroup
	locking.Go(func() { g, err = c.Lock(ctx, name, append(opts, client.WithRun(name))...) })
	return func() *client.Guard {
		locking.Wait()
		return must[*client.Guard](t)(g, err)
	}
}

// abandonUpgrade cancels a Lock of name, by the run of that name, once it waits.
func abandonUpgrade(t *testing.T, ctx context.Context, c *client.Client, name string) {
	t.Helper()
	brief, cancel := context.WithCancel(ctx)
	defer cancel()
	gaveUp := make(chan error, 1)
	go func() { gaveUp <- errorOf(c.Lock(brief, name, client.WithRun(name))) }()
	for len(must[*api.LockState](t)(c.LockGet(ctx, name)).Waiters) == 0 {
	}
	cancel()
	if err := <-gaveUp; !errors.Is(err, context.Canceled) {
		t.Fatalf("error %v", err)
	}
}

func TestALockThatOverlapsADowngradeIsExclusive(t *testing.T) {
	const name = "overlapping"
	for _, lockIsFirst := range []bool{true, false} {
		c, delayNext := delayed(t)
		first := lockLater(t, within(t), c, name)()
		var second func() *client.Guard
		downgraded := make(chan error, 1)
		if lockIsFirst {
			grant := delayNext("/v1/locks/acquire", true)
			second = lockLater(t, under(t, first), c, name)
			<-grant.reached
			downgraded <- first.Downgrade(within(t), api.Shared, "")
			grant.resume()
		} else {
			request := delayNext("/v1/locks/downgrade", false)
			go func() { downgraded <- first.Downgrade(within(t), api.Shared, "") }()
			<-request.reached
			second = lockLater(t, under(t, first), c, name)
			for range 10 { // time for the acquire to overtake
				release(t, must[*client.Guard](t)(c.Lock(within(t), name+"-other")))
			}
			request.resume()
		}
		if err := <-downgraded; err != nil {
			t.Fatal(err)
		}
		g := second()
		mode := must[*api.LockState](t)(c.LockGet(within(t), name)).Holders[0].Mode
		if g.Err() != nil || mode != api.Exclusive {
			t.Errorf("lock first %t: the hold is %s, and the guard says %v", lockIsFirst, mode, g.Err())
		}
		_, _ = first.Release(within(t)), g.Release(within(t))
	}
}

func TestAnAuditEndsTheGuardsThatNeedMoreThanTheHoldHas(t *testing.T) {
	ctx, c, run := within(t), unwarned(t), client.WithRun("weaker")
	node := must[*client.Guard](t)(c.Lock(ctx, "weaker", run))
	tree := must[*client.Guard](t)(c.Lock(under(t, node), "weaker", run, client.Tree()))
	downgrade := api.LockDowngrade{Ref: "weaker", RunID: "weaker", Scope: api.Node}
	elsewhere(t, http.MethodPost, "/v1/locks/downgrade", downgrade)
	downgrade.Token = tree.Token() + 1 // the call is refused, and only makes the client read
	_, _ = c.LockDowngrade(ctx, downgrade)
	if err := errors.Join(ended(t, tree), tree.Release(ctx)); !errors.Is(err, client.ErrTaken) {
		t.Errorf("the guard of the tree says %v", err)
	}
	release(t, node)
}

func TestACancelledUpgradeLeavesTheQueueAfterAnotherCallOfItsRun(t *testing.T) {
	c, delayNext := delayed(t)
	ctx := within(t)
	first := lockLater(t, ctx, c, "beside", client.Shared())()
	reader := must[*client.Guard](t)(c.RLock(ctx, "beside"))
	grant := delayNext("/v1/locks/acquire", true)
	second := lockLater(t, under(t, first), c, "beside", client.Shared())
	<-grant.reached
	abandonUpgrade(t, under(t, first), c, "beside")
	grant.resume()
	release(t, second())
	release(t, must[*client.Guard](t)(c.RLock(ctx, "beside"))) // it waits while the upgrade does
	release(t, first)
	release(t, reader)
}
