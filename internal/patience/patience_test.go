package patience

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressExtendsATimeoutUpToItsLimit(t *testing.T) {
	const s = time.Second
	for _, tc := range []struct {
		name                  string
		first, progress, want time.Duration
	}{
		{"no progress", 5 * s, 0, 5 * s},
		{"some progress", 5 * s, 12 * s, 17 * s},
		{"progress does not shorten it", 30 * s, 12 * s, 30 * s},
		{"endless progress", 5 * s, time.Hour, time.Minute},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				outer, cancel := WithTimeout(t.Context(), tc.first, 5*s, time.Minute)
				defer cancel()
				inner, cancel := WithTimeout(outer, time.Hour, time.Hour, time.Hour)
				defer cancel()
				for inner.Err() == nil && time.Since(began) < tc.progress {
					time.Sleep(s)
					synctest.Wait()
					From(inner).Progress(time.Now())
				}
				<-inner.Done()
				if took := time.Since(began); took != tc.want || context.Cause(inner) != context.DeadlineExceeded {
					t.Errorf("done after %v with %v, want %v", took, context.Cause(inner), tc.want)
				}
			})
		})
	}
}
