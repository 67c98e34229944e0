package env

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"lockd/internal/waitgroup"

	"github.com/hashicorp/go-hclog"
)

func testEnv() *Env {
	return New("n1", Timing{RetryPause: time.Second}, time.Now, hclog.NewNullLogger(), nil)
}

func TestAPauseEndsWithTheFirstOfItsReasons(t *testing.T) {
	for _, c := range []struct {
		reason string
		took   time.Duration
		err    error
	}{
		{"nothing", time.Second, nil},
		{"a change", time.Millisecond, nil},
		{"the caller", time.Millisecond, context.Canceled},
		{"a shutdown", time.Millisecond, ErrShuttingDown},
	} {
		synctest.Test(t, func(t *testing.T) {
			var notifier Notifier
			e, began := testEnv(), time.Now()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			happens := map[string]func(){
				"nothing": func() {}, "a change": notifier.Notify, "the caller": cancel, "a shutdown": e.Stop,
			}
			time.AfterFunc(time.Millisecond, happens[c.reason])
			if err := e.Pause(ctx, notifier.Changed()); err != c.err || time.Since(began) != c.took {
				t.Errorf("%s: %v after %v", c.reason, err, time.Since(began))
			}
		})
	}
}

// Raft forgets some futures when it stops, so no task may outlive Wait.
func TestWaitOutlastsATaskThatACallSpawnsDuringTheShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls waitgroup.Group
		e, began := testEnv(), time.Now()
		calls.Add()
		time.AfterFunc(time.Second, func() {
			defer calls.Done()
			e.Spawn(func() { time.Sleep(time.Second) })
		})
		e.Stop()
		if err := e.Wait(t.Context(), &calls); err != nil || time.Since(began) != 2*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if e.Spawn(func() {}) {
			t.Error("a task begins after Wait")
		}
	})
}

func TestOneSlowWriteDoesNotMakeADiskSlow(t *testing.T) {
	const ms = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		var disk DiskMonitor
		for i, c := range []struct {
			fsyncs int
			takes  time.Duration
			want   DiskFigures
		}{
			{1, 2 * ms, DiskFigures{}},
			{2, 4 * ms, DiskFigures{Sync: 2 * ms}},
			{1, 500 * ms, DiskFigures{Sync: 2 * ms, SlowFor: 500 * ms}},
			{1, 300 * ms, DiskFigures{Sync: 300 * ms, SlowFor: 800 * ms}},
			{0, 900 * ms, DiskFigures{Sync: 300 * ms, SlowFor: 800 * ms}},
			{1, 2 * ms, DiskFigures{Sync: 300 * ms}},
		} {
			_ = disk.Watch(c.fsyncs, func() error {
				if time.Sleep(c.takes); disk.Figures().Waiting != c.takes {
					t.Errorf("during write %d: %+v", i, disk.Figures())
				}
				return nil
			})
			if got := disk.Figures(); got != c.want {
				t.Errorf("after write %d: %+v, want %+v", i, got, c.want)
			}
		}
	})
}
