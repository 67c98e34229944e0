package collector

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/internal/env"
)

func TestCallsWaitForTheLastBatchButNotLong(t *testing.T) {
	for _, c := range []struct {
		takes time.Duration
		want  string
	}{
		{3 * time.Second, "[1] at 0s; [2 3 4] at 3s; [5] at 6s; [6] at 1m1s; "},
		{time.Hour, "[1] at 0s; [2 3 4] at 11s; [5] at 12s; [6] at 1m11s; "},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var sending sync.WaitGroup
			began, got := time.Now(), ""
			collector := New(Config[int]{
				MaxBatch: 3, MaxPending: 10, Patience: 10 * time.Second,
				Spawn: func(f func()) bool { sending.Go(f); return true },
				Send: func(batch []int) {
					mu.Lock()
					got += fmt.Sprint(batch, " at ", time.Since(began), "; ")
					mu.Unlock()
					time.Sleep(c.takes)
				},
			})
			for i, calls := range [][]int{{1}, {2, 3}, {4, 5}, {6}} {
				time.Sleep([]time.Duration{0, time.Second, time.Second, 59 * time.Second}[i])
				if _, err := collector.Add(calls...); err != nil {
					t.Fatal(err)
				}
			}
			if sending.Wait(); got != c.want {
				t.Errorf("got %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestCallsBeyondTheLimitAreRefusedUntilABatchIsFinished(t *testing.T) {
	var spawned []func()
	runs := true
	collector := New(Config[int]{
		MaxBatch: 10, MaxPending: 3, Send: func([]int) {},
		Spawn: func(f func()) bool { spawned = append(spawned, f); return runs },
	})
	add := func(wantRefused int, wantErr error, calls ...int) {
		t.Helper()
		if refused, err := collector.Add(calls...); len(refused) != wantRefused || !errors.Is(err, wantErr) {
			t.Errorf("%v: %v were refused: %v", calls, refused, err)
		}
	}
	add(2, env.ErrOverloaded, 1, 2, 3, 4, 5)
	spawned[0]()
	add(0, nil, 4, 5, 6)
	spawned[1]()
	runs = false
	add(2, env.ErrShuttingDown, 7, 8)
}
