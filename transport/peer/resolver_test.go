package peer

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/test/testenv"
)

// newTestResolver has a name server that takes delay for each answer.
func newTestResolver(t *testing.T, delay time.Duration, answer func() (string, error)) (r *resolver, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	return &resolver{
		ctx: ctx, hosts: make(map[string]*resolved),
		start: func(f func()) bool { running.Go(f); return true },
		lookup: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			select {
			case <-time.After(delay):
			case <-ctx.Done():
				return nil, ctx.Err()
			}
			ip, err := answer()
			if err != nil {
				return nil, err
			}
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
	}, func() { cancel(); running.Wait() }
}

func TestASlowNameServerDelaysTheFirstConnectionOnly(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		ip := "10.0.0.1"
		r, stop := newTestResolver(t, 5*time.Second, func() (string, error) { return ip, nil })
		defer stop()
		ask := func() (string, time.Duration) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
			defer cancel()
			got, err := r.addresses(ctx, "n1.example.com")
			if err != nil {
				return err.Error(), time.Since(began)
			}
			return got[0].String(), time.Since(began)
		}
		if got, took := ask(); got == ip || took != 500*time.Millisecond {
			t.Errorf("before the answer: %s after %v", got, took)
		}
		time.Sleep(5 * time.Second)
		if got, took := ask(); got != ip || took != 0 {
			t.Errorf("after the answer: %s after %v", got, took)
		}
		old := ip
		ip = "10.0.0.2"
		time.Sleep(lookupEvery)
		if got, took := ask(); got != old || took != 0 {
			t.Errorf("while it is looked up again: %s after %v", got, took)
		}
		time.Sleep(6 * time.Second)
		if got, _ := ask(); got != ip {
			t.Errorf("after that: %s", got)
		}
	})
}

func TestTheLastAnswerServesWhileTheNameServerIsDown(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		down := errors.New("no such host")
		var err error
		r, stop := newTestResolver(t, time.Millisecond, func() (string, error) { return "10.0.0.1", err })
		defer stop()
		for _, err = range []error{nil, down, down} {
			if _, err := r.addresses(t.Context(), "n1"); err != nil {
				t.Error(err)
			}
			time.Sleep(2 * lookupEvery)
			synctest.Wait() // the lookup has read err
		}
		if _, got := r.addresses(t.Context(), "n2"); !errors.Is(got, down) {
			t.Errorf("a name that was never known: %v", got)
		}
	})
}
