package limiter

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnitsAreLimitedInAllAndForEachClient(t *testing.T) {
	l := New(5, 2)
	for i, step := range []struct {
		client string
		n      int // negative: release
		want   bool
	}{
		{"a", 2, true}, {"a", 1, false}, {"a", 0, true}, {"b", 3, false}, {"", 3, true}, {"b", 1, false},
		{"a", -1, true}, {"b", 1, true}, {"a", 1, false}, {"", -3, true}, {"a", 1, true}, {"b", 1, true},
		{"a", -2, true}, {"b", -2, true}, {"c", 0, true}, {"", 5, true},
	} {
		if step.n < 0 {
			l.Release(step.client, -step.n)
		} else if got := l.TryAcquire(step.client, step.n); got != step.want {
			t.Fatalf("step %d: TryAcquire(%q, %d) = %v", i, step.client, step.n, got)
		}
	}
	if len(l.shares) != 0 {
		t.Errorf("clients that hold nothing are remembered: %v", l.shares)
	}
}

func TestAClientWaitsInOrderAndDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(2, 1)
		l.TryAcquire("flood", 1)
		var order []int
		for i := range 3 {
			go func() {
				if l.Acquire(t.Context(), "flood", 1) == nil {
					order = append(order, i)
					l.Release("flood", 1)
				}
			}()
			synctest.Wait()
		}
		if !l.TryAcquire("other", 1) {
			t.Error("another client has to wait")
		}
		l.Release("flood", 1)
		synctest.Wait()
		if !slices.Equal(order, []int{0, 1, 2}) {
			t.Errorf("served in the order %v", order)
		}
	})
}

func TestAWaitThatTimesOutTakesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(1, 1)
		l.TryAcquire("a", 1)
		for _, client := range []string{"a", "b", ""} {
			began := time.Now()
			err := l.AcquireWithin(t.Context(), client, 1, time.Second)
			if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second {
				t.Errorf("%q: %v after %v", client, err, time.Since(began))
			}
		}
		l.Release("a", 1)
		if len(l.shares) != 0 || !l.TryAcquire("b", 1) {
			t.Errorf("units are left: %v", l.shares)
		}
	})
}
