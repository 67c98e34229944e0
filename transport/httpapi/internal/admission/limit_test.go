package admission

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockd/gate"
	"lockd/internal/limiter"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
)

const pageBytes = 128 << 10

func withLimits(t *testing.T, test func(t *testing.T, l *Limits)) {
	synctest.Test(t, func(t *testing.T) {
		l, err := New(Config{
			MaxConnections: 100, PageBytes: pageBytes,
			Logger: hclog.NewNullLogger(), Registry: prometheus.NewRegistry(),
		})
		if err != nil {
			t.Fatal(err)
		}
		test(t, l)
	})
}

// from returns a client without an API token. The address "" is that of a proxy.
func from(address string) *Client {
	return &Client{Caller: gate.Caller{Address: address}, network: address}
}

func TestOneClientHasOnlyItsShareOfALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Limit{units: limiter.New(6, 2), wait: time.Second}
		var permits []Permit
		begin := func(client string, want bool) {
			t.Helper()
			permit, p := l.Acquire(t.Context(), from(client), 1)
			if (p == nil) != want {
				t.Fatalf("%q with %d calls in all: %v, want success: %v", client, len(permits), p, want)
			}
			if want {
				permits = append(permits, permit)
			}
		}
		begin("busy", true)
		begin("busy", true)
		begin("busy", false)
		begin("other", true)
		for range 3 {
			begin("", true) // a proxy
		}
		begin("other", false)
		time.AfterFunc(time.Second/2, permits[0].Release)
		begin("busy", true)
		for _, permit := range permits[1:] {
			permit.Release()
		}
		if !l.units.TryAcquire("", 6) {
			t.Error("some units are not free")
		}
	})
}

// flood has each client call from that many goroutines for 10 s. Each call takes a millisecond. flood
// returns how many calls began without a wait, and how many began in all.
func flood(t *testing.T, l *Limit, clients, goroutines int, release func(Permit)) (burst, total int) {
	var all sync.WaitGroup
	var early, calls atomic.Int32
	began := time.Now()
	for i := range clients * goroutines {
		all.Go(func() {
			for time.Since(began) < 10*time.Second {
				permit, p := l.Acquire(t.Context(), from(fmt.Sprint(i%clients)), 1)
				if p != nil {
					continue
				}
				at := time.Since(began)
				if at < 2*time.Millisecond {
					early.Add(1)
				}
				if at < 10*time.Second {
					calls.Add(1)
				}
				time.Sleep(time.Millisecond)
				release(permit)
			}
		})
	}
	all.Wait()
	return int(early.Load()), int(calls.Load())
}

func TestAFloodGetsItsBurstAndThenItsRate(t *testing.T) {
	lists := func(l *Limits) *Limit { return l.Lists }
	reports := func(l *Limits) *Limit { return l.Reports }
	overviews := func(l *Limits) *Limit { return l.Overviews }
	page := func(size int) func(Permit) { return func(p Permit) { p.ReleasePage(size) } }
	for _, c := range []struct {
		name                string
		limit               func(*Limits) *Limit
		release             func(Permit)
		clients, goroutines int
		burst, perSecond    int
	}{
		{"full pages", lists, page(pageBytes), 1, 40, 32, 107},
		{"full pages with refusals", lists, page(pageBytes), 1, 500, 32, 107},
		{"full pages of many clients", lists, page(pageBytes), 10, 40, 128, 427},
		{"half pages", lists, page(pageBytes / 2), 1, 1, 2, 213},
		{"small pages are free", lists, page(pageBytes/8 - 1), 1, 2, 4, 2000},
		{"reports", reports, Permit.Release, 1, 40, 32, 107},
		{"reports of many clients", reports, Permit.Release, 10, 40, 128, 427},
		{"overviews", overviews, func(p Permit) { p.ReleaseOverview(time.Millisecond) }, 3, 2, 1, 250},
	} {
		t.Run(c.name, func(t *testing.T) {
			withLimits(t, func(t *testing.T, l *Limits) {
				burst, total := flood(t, c.limit(l), c.clients, c.goroutines, c.release)
				want := c.burst + 10*c.perSecond
				if burst != c.burst || total < want*95/100 || total > want*105/100 {
					t.Errorf("%d calls at once and %d in 10 s, want %d and about %d", burst, total, c.burst, want)
				}
			})
		})
	}
}

func TestARateLimitRemembersFewOfManyClients(t *testing.T) {
	withLimits(t, func(t *testing.T, l *Limits) {
		for _, size := range []int{0, pageBytes} {
			for i := range 5000 {
				permit, p := l.Lists.Acquire(t.Context(), from(fmt.Sprint(size, i)), 1)
				if p != nil {
					t.Fatal(p)
				}
				permit.ReleasePage(size)
				if n := len(l.Lists.rate.clients); n > 600 {
					t.Fatalf("%d buckets after %d pages of %d bytes", n, i+1, size)
				}
			}
		}
	})
}

func TestOneClientOfAProxyCannotTakeAllOverviews(t *testing.T) {
	withLimits(t, func(t *testing.T, l *Limits) {
		ctx, cancel := context.WithCancel(t.Context())
		overview := func(address string) bool {
			permit, refusal := l.Overviews.Acquire(ctx, &Client{Caller: gate.Caller{Address: address}}, 1)
			if refusal == nil {
				time.Sleep(20 * time.Millisecond)
				permit.ReleaseOverview(20 * time.Millisecond)
			}
			return refusal == nil
		}
		var flood sync.WaitGroup
		defer flood.Wait()
		defer cancel()
		for range 200 {
			time.Sleep(10 * time.Millisecond)
			flood.Go(func() {
				for ctx.Err() == nil {
					overview("10.0.0.1")
				}
			})
		}
		for i := range 20 {
			if !overview("10.0.0.2") {
				t.Fatalf("overview %d of another client is refused", i+1)
			}
		}
	})
}

func TestATryKeepsToTheShareAndTheRate(t *testing.T) {
	withLimits(t, func(t *testing.T, l *Limits) {
		takeAll := func(pages int) (taken int) {
			var permits []Permit
			for permit, ok := l.Lists.TryAcquire(from("a")); ok; permit, ok = l.Lists.TryAcquire(from("a")) {
				permits = append(permits, permit)
			}
			for _, permit := range permits {
				permit.ReleasePage(pages * pageBytes)
			}
			return len(permits)
		}
		small, full, inDebt := takeAll(0), takeAll(1), takeAll(0)
		time.Sleep(refillTime + time.Millisecond)
		if later := takeAll(0); small != maxClientLists || full != small || inDebt != 0 || later != small {
			t.Errorf("%d small pages, %d full ones, then %d, and later %d", small, full, inDebt, later)
		}
	})
}
