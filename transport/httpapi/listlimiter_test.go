package httpapi

import (
	"testing"
	"testing/synctest"
)

func TestOneAddressCannotReadAllLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newListLimiter(maxLists, maxClientLists, listWait)
		begin := func(remote string) (func(), bool) { return l.begin(t.Context(), remote) }
		var end func()
		for i := range maxClientLists {
			var ok bool
			if end, ok = begin("10.0.0.1"); !ok {
				t.Fatalf("refused after %d", i)
			}
		}
		if _, ok := begin("10.0.0.1"); ok {
			t.Error("no limit")
		}
		others := 0
		for _, other := range []string{"10.0.0.2", "10.0.0.3", "10.0.0.4", "[::1]"} {
			if _, ok := begin(other); ok {
				others++
			}
		}
		if others == 0 { // some may have the same hash
			t.Error("others are refused")
		}
		end()
		if _, ok := begin("10.0.0.1"); !ok {
			t.Error("refused although one has ended")
		}
	})
}
