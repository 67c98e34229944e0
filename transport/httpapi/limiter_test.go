package httpapi

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOneClientHasOnlyItsShareOfALimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(6, 2, time.Second)
		var ends []func()
		begin := func(client string, want bool) {
			t.Helper()
			end, ok := l.begin(t.Context(), client)
			if ok != want {
				t.Fatalf("%q with %d calls in all: %v, want %v", client, len(ends), ok, want)
			}
			if ok {
				ends = append(ends, end)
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
		time.AfterFunc(time.Second/2, ends[0])
		begin("busy", true)
		for _, end := range ends[1:] {
			end()
		}
		if free := l.all.TryAcquire(6); len(l.clients) != 0 || !free {
			t.Errorf("%d clients are left, and all places are free: %v", len(l.clients), free)
		}
	})
}
