package router

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/internal/env"
)

func numbered(numbers []int) (queries []Query) {
	for _, n := range numbers {
		queries = append(queries, Query{Nth: n})
	}
	return queries
}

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
			batches := collector{
				maxBatch: 3, maxPending: 10, patience: 10 * time.Second,
				spawn: func(f func()) bool { sending.Go(f); return true },
				send: func(queries []Query) {
					var batch []int
					for _, q := range queries {
						batch = append(batch, q.Nth)
					}
					mu.Lock()
					got += fmt.Sprint(batch, " at ", time.Since(began), "; ")
					mu.Unlock()
					time.Sleep(c.takes)
				},
			}
			for i, calls := range [][]int{{1}, {2, 3}, {4, 5}, {6}} {
				time.Sleep([]time.Duration{0, time.Second, time.Second, 59 * time.Second}[i])
				if _, err := batches.add(numbered(calls)...); err != nil {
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
	batches := collector{
		maxBatch: 10, maxPending: 3, send: func([]Query) {},
		spawn: func(f func()) bool { spawned = append(spawned, f); return runs },
	}
	add := func(wantRefused int, wantErr error, calls ...int) {
		t.Helper()
		if refused, err := batches.add(numbered(calls)...); len(refused) != wantRefused || !errors.Is(err, wantErr) {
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
