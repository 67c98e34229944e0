package proposer

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/internal/env"

	"github.com/hashicorp/go-hclog"
)

func TestManyWaitersOfOneClientLeaveWorkersToOthers(t *testing.T) {
	for _, busy := range []string{"busy", ""} {
		synctest.Test(t, func(t *testing.T) {
			const waiters = 10 * MaxResumes
			q := newResumeQueue(env.New("n1", env.Timing{}, time.Now, hclog.NewNullLogger(), nil))
			var begun atomic.Int32
			elected, before := make(chan struct{}), runtime.NumGoroutine()
			for range waiters {
				q.push(busy, func() { begun.Add(1); <-elected })
			}
			otherResumed := false
			q.push("other", func() { otherResumed = true })
			synctest.Wait()
			if more := runtime.NumGoroutine() - before; begun.Load() == 0 || more >= MaxResumes || !otherResumed {
				t.Errorf("%q has %d goroutines; another client is resumed: %t", busy, more, otherResumed)
			}
			close(elected)
			synctest.Wait()
			if begun.Load() != waiters || len(q.clients) != 0 {
				t.Errorf("%d of %d were resumed, and %d queues are left", begun.Load(), waiters, len(q.clients))
			}
		})
	}
}
