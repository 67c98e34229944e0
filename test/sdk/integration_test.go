package sdk

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/httpcall"
)

const soon = 50 * time.Second

// connect returns a new client of the given nodes, or of the cluster in this process.
func connect(t *testing.T, addrs ...string) *client.Client {
	t.Helper()
	cfg := client.ConfigFromEnv()
	if len(addrs) > 0 {
		cfg.Addrs = addrs
	}
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), soon)
		defer cancel()
		if err := c.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return c
}

func within(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soon)
	t.Cleanup(cancel)
	return ctx
}

func must[T any](t *testing.T) func(T, error) T {
	t.Helper()
	return func(value T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func release(t *testing.T, g *client.Guard) {
	t.Helper()
	if err := g.Release(context.Background()); err != nil {
		t.Error(err)
	}
}

// elsewhere sends a command as another process would. The clients of this one learn of it from the node.
func elsewhere(t *testing.T, method, path string, body any) {
	t.Helper()
	other := httpcall.Client{HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	if err := other.Do(context.Background(), method, os.Getenv("LOCKD_ADDR")+path, body).OK(nil); err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
}

// ended waits until the context of a guard is done, and returns the cause.
func ended(t *testing.T, g *client.Guard) error {
	t.Helper()
	select {
	case <-g.Context().Done():
		return context.Cause(g.Context())
	case <-time.After(soon):
		t.Fatal("the guard has not ended")
		return nil
	}
}

func TestGoroutinesAndClientsExcludeEachOther(t *testing.T) {
	ctx := within(t)
	var inside atomic.Int32
	var highest uint64 // guarded by the lock
	var all sync.WaitGroup
	for _, c := range []*client.Client{connect(t), connect(t)} {
		for range 4 {
			all.Go(func() {
				for range 25 {
					g, err := c.Lock(ctx, "exclusion/counter")
					if err != nil {
						t.Error(err)
						return
					}
					if n := inside.Add(1); n != 1 {
						t.Errorf("%d inside", n)
					}
					if g.Token() <= highest {
						t.Errorf("token %d after %d", g.Token(), highest)
					}
					highest = g.Token()
					inside.Add(-1)
					release(t, g)
				}
			})
		}
	}
	all.Wait()
}

func TestASemaphoreAdmitsAtMostItsLimit(t *testing.T) {
	ctx, c := within(t), connect(t)
	const limit = 3
	var inside, most atomic.Int32
	var all sync.WaitGroup
	for range 10 {
		all.Go(func() {
			for range 5 {
				g, err := c.AcquireKey(ctx, "semaphore", client.Limit(limit))
				if err != nil {
					t.Error(err)
					return
				}
				n := inside.Add(1)
				for seen := most.Load(); n > seen && !most.CompareAndSwap(seen, n); seen = most.Load() {
				}
				inside.Add(-1)
				release(t, g)
			}
		})
	}
	all.Wait()
	if n := most.Load(); n > limit {
		t.Errorf("%d inside", n)
	}
	defer release(t, must[*client.Guard](t)(c.AcquireKey(ctx, "semaphore", client.Limit(limit))))
	if _, err := c.AcquireKey(ctx, "semaphore", client.NoWait()); !errors.Is(err, client.ErrOccupied) {
		t.Errorf("error %v, want ErrOccupied: without a limit a run is alone", err)
	}
}

func TestABreakEndsTheGuardAndTheNextHolderLearnsOfIt(t *testing.T) {
	ctx, c := within(t), connect(t)
	g := must[*client.Guard](t)(c.Lock(ctx, "broken", client.Reason("a test")))
	elsewhere(t, "POST", "/v1/locks/break", api.LockBreak{Ref: "broken", Token: g.Token(), Reason: "stuck"})
	if err := ended(t, g); !errors.Is(err, client.ErrTaken) {
		t.Errorf("cause %v", err)
	}
	if err := g.Release(ctx); !errors.Is(err, client.ErrLost) {
		t.Errorf("release says %v", err)
	}
	next := must[*client.Guard](t)(c.Lock(ctx, "broken"))
	if p := next.Previous(); p == nil || p.RunID != g.Run() || p.End != api.WasBroken {
		t.Errorf("previous %+v", p)
	}
	release(t, next)
}

func TestAnotherClientOfTheRunWaitsAndReleasesNothing(t *testing.T) {
	ctx, here, there, run := within(t), connect(t), connect(t), client.WithRun("job-7")
	first := must[*client.Guard](t)(here.Lock(ctx, "twice", run))
	_, refused := there.TryLock(ctx, "twice", run)
	_, unreleased := there.RunRelease(ctx, "job-7")
	for want, err := range map[error]error{client.ErrOccupied: refused, client.ErrNotHeld: unreleased} {
		if e, ok := errors.AsType[*client.Error](err); !ok || !errors.Is(err, want) || !e.Problem.SameRun {
			t.Errorf("got %v, want %v with SameRun", err, want)
		}
	}
	granted := make(chan *client.Guard, 1)
	go func() {
		g, _ := there.Lock(ctx, "twice", run) // nil after an error
		granted <- g
	}()
	for len(must[*api.RunState](t)(here.RunGet(ctx, "job-7")).Duplicates) == 0 {
	}
	release(t, first)
	second := <-granted
	if second == nil || second.Token() <= first.Token() {
		t.Fatalf("the second client got %v after token %d", second, first.Token())
	}
	release(t, second)
}

func TestASessionClosedElsewhereEndsItsGuards(t *testing.T) {
	ctx, c := within(t), connect(t)
	g := must[*client.Guard](t)(c.Lock(ctx, "closed"))
	state := must[*api.LockState](t)(c.LockGet(ctx, "closed"))
	elsewhere(t, "DELETE", "/v1/sessions/"+state.Holders[0].Session, nil)
	if err := ended(t, g); !errors.Is(err, client.ErrSessionEnded) {
		t.Errorf("cause %v", err)
	}
	_ = g.Release(ctx)
	release(t, must[*client.Guard](t)(c.Lock(ctx, "closed")))
}

func TestAnAbandonedAcquireLeavesTheQueue(t *testing.T) {
	ctx, c := within(t), connect(t)
	g := must[*client.Guard](t)(c.Lock(ctx, "queue"))
	brief, cancel := context.WithCancel(ctx)
	gaveUp := make(chan error)
	go func() {
		_, err := c.Lock(brief, "queue")
		gaveUp <- err
	}()
	waiters := func() int { return len(must[*api.LockState](t)(c.LockGet(ctx, "queue")).Waiters) }
	for waiters() == 0 {
	}
	cancel()
	if err := <-gaveUp; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	for waiters() > 0 {
	}
	release(t, g)
}

func TestADowngradeLetsReadersIn(t *testing.T) {
	ctx, c := within(t), connect(t)
	g := must[*client.Guard](t)(c.Lock(ctx, "downgrade", client.Tree()))
	if _, err := c.TryLock(ctx, "downgrade/below", client.Shared()); !errors.Is(err, client.ErrOccupied) {
		t.Errorf("error %v", err)
	}
	if err := g.Downgrade(ctx, api.Shared, ""); err != nil {
		t.Fatal(err)
	}
	reader := must[*client.Guard](t)(c.RLock(ctx, "downgrade/below"))
	if err := g.Downgrade(ctx, api.Exclusive, ""); !errors.Is(err, client.ErrInvalidRequest) {
		t.Errorf("error %v", err)
	}
	release(t, reader)
	release(t, g)
}

func TestADeadlockIsRefused(t *testing.T) {
	ctx, c := within(t), connect(t)
	a := must[*client.Guard](t)(c.Lock(ctx, "dead/a", client.WithRun("one")))
	b := must[*client.Guard](t)(c.Lock(ctx, "dead/b", client.WithRun("two")))
	waiting, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = c.Lock(waiting, "dead/b", client.WithRun("one"))
	}()
	for len(must[*api.LockState](t)(c.LockGet(ctx, "dead/b")).Waiters) == 0 {
	}
	if _, err := c.Lock(ctx, "dead/a", client.WithRun("two")); !errors.Is(err, client.ErrDeadlock) {
		t.Errorf("error %v", err)
	}
	cancel()
	<-done
	release(t, a)
	release(t, b)
}

func TestEventsReportAcquireAndRelease(t *testing.T) {
	ctx, c := within(t), connect(t)
	started := make(chan struct{})
	seen := make(chan string)
	go func() {
		defer close(seen)
		first := must[*client.Guard](t)(c.Lock(ctx, "events/first"))
		defer release(t, first)
		close(started)
		for e, err := range c.Events(ctx, client.EventFilter{Prefix: "events/", Kinds: []api.EventKind{api.EventAcquired, api.EventReleased}}) {
			if err != nil {
				t.Error(err)
				return
			}
			seen <- fmt.Sprint(e.Kind, " ", e.Ref)
			if e.Kind == api.EventReleased {
				return
			}
		}
	}()
	<-started
	// The subscription sees only later events, so the lock is acquired until one arrives.
	var got []string
	for got == nil {
		g := must[*client.Guard](t)(c.Lock(ctx, "events/x"))
		select {
		case kind := <-seen:
			got = append(got, kind)
		case <-time.After(50 * time.Millisecond):
		}
		release(t, g)
	}
	for kind := range seen {
		got = append(got, kind)
	}
	if last := got[len(got)-1]; last != "released events/x" {
		t.Errorf("events %q", got)
	}
}

func TestAHoldWithoutASessionShowsTheProgram(t *testing.T) {
	ctx, c := within(t), connect(t)
	must[*api.KeyAcquired](t)(c.KeyAcquire(ctx, api.KeyAcquire{Key: "named", Persistent: true, RunID: "named/run"}))
	held := must[*api.KeyState](t)(c.KeyGet(ctx, "named"))
	if want := client.DefaultConfig().Name; held.Holders[0].Client.Name != want {
		t.Errorf("held by %+v, want %s", held.Holders[0].Client, want)
	}
}

func TestReadsJoinThePagesOfALongAnswer(t *testing.T) {
	ctx, c := within(t), connect(t)
	const times, many = 7, 7 * api.MaxRefs
	for i := range times {
		ask := api.LockAcquire{Persistent: true, RunID: "many/run", Reason: strings.Repeat("r", 500)}
		for j := range api.MaxRefs {
			ask.Refs = append(ask.Refs, api.LockWant{Ref: fmt.Sprintf("many/%d-%d", i, j)})
		}
		must[*api.LockAcquired](t)(c.LockAcquire(ctx, ask))
	}
	if r := must[*api.RunState](t)(c.RunGet(ctx, "many/run")); len(r.Holds) != many || r.HoldCount != many || r.Next != "" {
		t.Errorf("%d holds of %d, next %q", len(r.Holds), r.HoldCount, r.Next)
	}
	if r := must[*api.RunState](t)(c.RunGet(ctx, "many/run", client.Most(5))); len(r.Holds) != 5 || r.Next == "" {
		t.Errorf("%d holds, next %q", len(r.Holds), r.Next)
	}
	l := must[*api.LockList](t)(c.LockList(ctx, client.Page{Prefix: "many/", Limit: many - 10}))
	rest := must[*api.LockList](t)(c.LockList(ctx, client.Page{Prefix: "many/", Limit: many, After: l.Next}))
	if len(l.Locks) != many-10 || len(rest.Locks) != 10 || rest.Next != "" {
		t.Errorf("%d references and %d more, next %q", len(l.Locks), len(rest.Locks), rest.Next)
	}
	must[*api.ReleasedCount](t)(c.RunRelease(ctx, "many/run"))
}

func TestEachMethodMakesItsCallOfTheAPI(t *testing.T) {
	ctx, c := within(t), connect(t)
	s := must[*api.SessionOpened](t)(c.SessionOpen(ctx, api.SessionOpen{TTL: api.Duration(time.Minute)}))
	k := must[*api.KeyAcquired](t)(c.KeyAcquire(ctx, api.KeyAcquire{Key: "api//..", RunID: "api/run", Session: s.ID, Once: api.Once{Seq: 1}}))
	again := must[*api.KeyAcquired](t)(c.KeyAcquire(ctx, api.KeyAcquire{Key: "api//..", RunID: "api/run", Session: s.ID, Once: api.Once{Seq: 1}}))
	if k.Token != again.Token || again.Reentrant {
		t.Errorf("a repeat was answered %+v after %+v", again, k)
	}
	var age time.Duration
	if held := must[*api.KeyState](t)(c.KeyGet(ctx, "api//..", client.Stale(&age))); !held.Occupied && age == 0 {
		t.Errorf("key %+v", held)
	}
	if l := must[*api.KeyList](t)(c.KeyList(ctx, client.Page{Prefix: "api", Limit: 1})); len(l.Keys) != 1 {
		t.Errorf("keys %+v", l)
	}
	l := must[*api.LockAcquired](t)(c.LockAcquire(ctx, api.LockAcquire{Ref: "api/a", RunID: "api/run", Session: s.ID}))
	must[*api.LockAcquired](t)(c.LockDowngrade(ctx, api.LockDowngrade{Ref: "api/a", RunID: "api/run", Mode: api.Shared}))
	must[*api.Checked](t)(c.Check(ctx, api.Check{Ref: "api/a", Token: l.Locks[0].Token}))
	if x := must[*api.LockList](t)(c.LockList(ctx, client.Page{Prefix: "api/"})); len(x.Locks) != 1 {
		t.Errorf("locks %+v", x)
	}
	if r := must[*api.RunState](t)(c.RunGet(ctx, "api/run")); len(r.Holds) != 2 {
		t.Errorf("run %+v", r)
	}
	if x := must[*api.SessionKept](t)(c.SessionKeepalive(ctx, s.ID)); x.ID != s.ID || x.Lost != 0 {
		t.Errorf("keepalive %+v", x)
	}
	if x := must[*api.KeptAlive](t)(c.SessionKeepalives(ctx, []string{s.ID, "s0-none"})); len(x.Alive) != 1 || len(x.Gone) != 1 {
		t.Errorf("keepalives %+v", x)
	}
	if x := must[*api.SessionState](t)(c.SessionGet(ctx, s.ID)); x.Holds != 2 {
		t.Errorf("session %+v", x)
	}
	must[*api.SessionList](t)(c.SessionList(ctx, client.Page{Limit: 10}))
	must[*api.LockReleased](t)(c.LockRelease(ctx, api.LockRelease{Ref: "api/a", RunID: "api/run"}))
	must[*api.BrokenAnswer](t)(c.KeyBreak(ctx, api.KeyBreak{
		Key: "api//..", Token: k.Token, Reason: "a test", Client: &api.Client{Name: "operator"},
	}))
	if x := must[*api.History](t)(c.History(ctx, api.Name{Key: "api//.."})); len(x.Endings) == 0 || x.Key != "api//.." ||
		x.Endings[0].Token != k.Token || x.Endings[0].By == nil || x.Endings[0].By.Client.Name != "operator" {
		t.Errorf("history of the key %+v", x)
	}
	if x := must[*api.History](t)(c.History(ctx, api.Name{Ref: "api/a"}, client.Stale(&age))); len(x.Endings) == 0 || x.Ref != "api/a" ||
		x.Endings[0].Token < l.Locks[0].Token {
		t.Errorf("history of the reference %+v", x)
	}
	if _, err := c.KeyRelease(ctx, api.KeyRelease{Key: "api//..", RunID: "api/run"}); !errors.Is(err, client.ErrNotHeld) {
		t.Errorf("error %v", err)
	}
	if x := must[*api.ReleasedCount](t)(c.RunRelease(ctx, "api/run")); x.Released != 0 {
		t.Errorf("released %+v", x)
	}
	if x := must[*api.Status](t)(c.Status(ctx)); x.Node != "n1" || len(x.Members) != 1 {
		t.Errorf("status %+v", x)
	}
	if x := must[*api.Leader](t)(c.Leader(ctx)); x.ID != "n1" {
		t.Errorf("leader %+v", x)
	}
	must[*api.ReleasedCount](t)(c.SessionClose(ctx, s.ID))
}
