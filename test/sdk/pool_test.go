package sdk

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/real"
)

// poolOf returns references below the name of the test, one for each letter.
func poolOf(t *testing.T, letters string) (refs []client.Ref) {
	for _, letter := range letters {
		refs = append(refs, client.Ref{Ref: t.Name() + "/" + string(letter)})
	}
	return refs
}

// awaitUse waits until the references below the name of the test have that many holders and waiters.
func awaitUse(t *testing.T, c *client.Client, holders, waiters int) {
	t.Helper()
	real.Await(t, soon, "the holders and waiters", func() bool {
		h, w := 0, 0
		for _, l := range must[*api.LockList](t)(c.LockList(within(t), client.Page{Prefix: t.Name() + "/"})).Locks {
			h, w = h+l.HolderCount, w+l.WaiterCount
		}
		return h == holders && w == waiters
	})
}

// forwarder passes a request on to the node, and writes the response to its argument.
type forwarder = func(http.ResponseWriter)

// intercepting returns a client whose acquires of references go to acquire, with their bodies.
func intercepting(
	t *testing.T, log io.Writer, acquire func(w http.ResponseWriter, body string, forward forwarder),
) *client.Client {
	address := behind(t, func(next http.Handler) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v1/locks/acquire" {
				next.ServeHTTP(w, r)
				return
			}
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			acquire(w, string(body), func(to http.ResponseWriter) { next.ServeHTTP(to, r) })
		}
	})
	logger := slog.New(slog.NewTextHandler(log, nil))
	c := must[*client.Client](t)(client.New(client.Config{
		Addrs: []string{address}, PlainHTTP: true, Logger: logger,
		TTL: time.Hour, // closing an idle session would release what the client has forgotten
	}))
	t.Cleanup(func() { closeNow(t, c) })
	return c
}

func TestEachReferenceWithALimitHasItsOwnSlots(t *testing.T) {
	ctx, c, refs, guard := within(t), connect(t), poolOf(t, "ab"), must[*client.Guard](t)
	defer release(t, guard(c.Lock(ctx, refs[0].Ref, client.Limit(2))))
	both := guard(c.LockAll(ctx, refs, client.Limit(2), client.NoWait()))
	defer release(t, both)
	if want := map[string]int{refs[0].Ref: 1, refs[1].Ref: 0}; both.Slot() != 1 || !maps.Equal(both.Slots(), want) {
		t.Errorf("slot %d of %v", both.Slot(), both.Slots())
	}
	if _, err := c.TryLock(ctx, refs[0].Ref, client.Limit(2)); !errors.Is(err, client.ErrOccupied) {
		t.Errorf("a third holder: %v", err)
	}
}

func TestAGuardWithASlotEndsWhenItsRunGivesUpTheLimit(t *testing.T) {
	ctx, c, run, guard := within(t), connect(t), client.WithRun(t.Name()), must[*client.Guard](t)
	before := guard(c.Lock(ctx, t.Name(), run, client.Limit(2)))
	upgrade := guard(c.Lock(under(t, before), t.Name(), run))
	after := guard(c.Lock(under(t, before), t.Name(), run, client.Limit(2)))
	if err := upgrade.Downgrade(ctx, api.Shared, ""); err != nil {
		t.Fatal(err)
	}
	for _, g := range []*client.Guard{before, after} {
		if err := g.Release(ctx); !errors.Is(err, client.ErrTaken) {
			t.Errorf("the reference has no limit any more, and the guard says %v", err)
		}
	}
	release(t, upgrade)
}

func TestALimitThatContradictsTheModeIsIgnoredWithOneWarning(t *testing.T) {
	var log bytes.Buffer
	c := intercepting(t, &log, func(w http.ResponseWriter, _ string, forward forwarder) { forward(w) })
	ctx, ref, guard := within(t), poolOf(t, "a")[0].Ref, must[*client.Guard](t)
	first := guard(c.RLock(ctx, ref, client.Limit(1)))
	release(t, guard(c.RLock(ctx, ref, client.Limit(1), client.NoWait())))
	release(t, first)
	closeNow(t, c) // it logs in the background
	if text := log.String(); strings.Count(text, "contradicts") != 1 {
		t.Errorf("the log is\n%s", text)
	}
}

func TestGoroutinesNeverShareAReferenceOfAPool(t *testing.T) {
	ctx, c, refs := within(t), connect(t), poolOf(t, "abc")
	var inUse sync.Map
	var all sync.WaitGroup
	for worker := range 6 {
		all.Go(func() {
			for range 10 {
				count := 1 + worker%2
				g, err := c.LockAll(ctx, refs, client.Any(uint32(count)))
				if err != nil || len(g.Refs()) != count {
					t.Errorf("any %d: %v", count, err)
					return
				}
				for _, ref := range g.Refs() {
					if _, taken := inUse.LoadOrStore(ref, true); taken {
						t.Errorf("%s has two holders", ref)
					}
				}
				for _, ref := range g.Refs() {
					inUse.Delete(ref)
				}
				release(t, g)
			}
		})
	}
	all.Wait()
	awaitUse(t, c, 0, 0)
}

func TestGuardsOfOneRunShareTheirPartOfAPoolAndLoseItTogether(t *testing.T) {
	ctx, c, refs, guard := within(t), connect(t), poolOf(t, "abc"), must[*client.Guard](t)
	options := []client.Option{client.Any(1), client.WithRun(t.Name())}
	first := guard(c.LockAll(ctx, refs, options...))
	second := guard(c.LockAll(under(t, first), refs, options...))
	if !slices.Equal(first.Refs(), second.Refs()) {
		t.Fatalf("%v and %v", first.Refs(), second.Refs())
	}
	release(t, first)
	awaitUse(t, c, 1, 0)
	elsewhere(t, http.MethodPost, "/v1/locks/break",
		api.LockBreak{Ref: second.Refs()[0], Token: second.Token(), Reason: "x"})
	if err := errors.Join(ended(t, second), second.Release(ctx)); !errors.Is(err, client.ErrTaken) {
		t.Error(err)
	}
}

func TestACancelledPoolLeavesNothingButWhatItsRunHeldBefore(t *testing.T) {
	for _, name := range []string{"queued", "granted", "queued-in-a-run", "granted-in-a-run"} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(within(t))
			refs, guard, other := poolOf(t, "abcd"), must[*client.Guard](t), connect(t)
			c := intercepting(t, io.Discard, func(w http.ResponseWriter, body string, forward forwarder) {
				if !strings.Contains(body, `"any"`) {
					forward(w)
					return
				}
				forward(httptest.NewRecorder())
				cancel()
				http.Error(w, "dropped", http.StatusBadGateway)
			})
			options, holders := []client.Option{client.Any(3)}, 0
			if strings.HasSuffix(name, "run") {
				options, holders = append(options, client.WithRun(t.Name())), 1
				outer := guard(c.Lock(ctx, refs[3].Ref, client.WithRun(t.Name())))
				defer release(t, outer)
				ctx, cancel = context.WithCancel(under(t, outer))
				defer cancel()
			}
			isQueued := strings.HasPrefix(name, "queued")
			if isQueued {
				defer release(t, guard(other.LockAll(ctx, refs[:2])))
				holders += 2
			}
			failed := make(chan error)
			go func() { failed <- errorOf(c.LockAll(ctx, refs, options...)) }()
			if isQueued {
				awaitUse(t, other, holders, len(refs))
				cancel()
			}
			if err := <-failed; !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
			awaitUse(t, other, holders, 0)
		})
	}
}

func TestAPoolIsGrantedOnceAlthoughAnAnswerIsLost(t *testing.T) {
	var copies atomic.Int32
	c := intercepting(t, io.Discard, func(w http.ResponseWriter, _ string, forward forwarder) {
		if copies.Add(1) > 1 {
			forward(w)
			return
		}
		forward(httptest.NewRecorder())
		http.Error(w, "dropped", http.StatusBadGateway)
	})
	g := must[*client.Guard](t)(c.LockAll(within(t), poolOf(t, "abc"), client.Any(1)))
	awaitUse(t, c, 1, 0)
	release(t, g)
	awaitUse(t, c, 0, 0)
}

func TestAWaiterQueuesAgainAfterItsSessionButNotAfterItsRemoval(t *testing.T) {
	ctx, c, operator, refs := within(t), connect(t), connect(t), poolOf(t, "ab")
	defer release(t, must[*client.Guard](t)(operator.LockAll(ctx, refs)))
	failed := make(chan error)
	go func() { failed <- errorOf(c.LockAll(ctx, refs, client.Any(1))) }()
	waiter := func() api.Wait {
		awaitUse(t, operator, 2, 2)
		return must[*api.LockState](t)(operator.LockGet(ctx, refs[1].Ref)).Waiters[0]
	}
	elsewhere(t, http.MethodDelete, "/v1/sessions/"+waiter().Session, nil)
	removal := api.LockBreak{Ref: refs[1].Ref, Request: waiter().Request, Reason: "obsolete"}
	must[*api.BrokenAnswer](t)(operator.LockBreak(ctx, removal))
	err := <-failed
	if !errors.Is(err, client.ErrRemoved) || !errors.Is(err, client.ErrOccupied) ||
		!strings.Contains(err.Error(), "obsolete") || len(conflictsOf(t, err)) == 0 {
		t.Error(err)
	}
	awaitUse(t, operator, 2, 0)
}

func TestAHoldForEndsByItselfAndIsNoLoss(t *testing.T) {
	ctx, c, prefix := within(t), connect(t), rand.Text() // the losses of an earlier run of this test stay
	refs := []client.Ref{{Ref: prefix + "/a"}, {Ref: prefix + "/b"}, {Ref: prefix + "/c"}}
	ask := api.LockAcquire{Refs: refs, Persistent: true, RunID: t.Name(), Reason: "Firmware"}
	ask.HoldFor = api.Duration(5 * time.Second) // the breaks must come first
	for _, l := range must[*api.LockAcquired](t)(c.LockAcquire(ctx, ask)).Locks[:2] {
		must[*api.BrokenAnswer](t)(c.LockBreak(ctx, api.LockBreak{Ref: l.Ref, Token: l.Token, Reason: "x"}))
	}
	release(t, must[*client.Guard](t)(c.Lock(ctx, refs[2].Ref)))
	for search, want := range map[string]int{"firmware": 2, "/B": 1, "other": 0} {
		got := must[*api.LossList](t)(c.LossList(ctx, search, client.Page{Prefix: prefix})).Losses
		if len(got) != want || want > 0 && got[0].Ref != refs[1].Ref {
			t.Errorf("%s: %+v", search, got)
		}
	}
}
