package memory

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func TestGarbageIsAllowedByWhatItCostsToCollect(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		what                 string
		live, scanned, limit uint64
		want                 int
	}{
		{"an idle node", 4 * mib, 3 * mib, 8192 * mib, mostGCPercent},
		{"a busy node", 32 * mib, 30 * mib, 8192 * mib, 200},
		{"a busy node on a small machine", 32 * mib, 32 * mib, 128 * mib, 75},
		{"many holds", 1000 * mib, 0, 8192 * mib, 25},
		{"many sessions", 1000 * mib, 1000 * mib, 8192 * mib, 75},
	} {
		if got := gcPercent(c.live, c.scanned, c.limit); got != c.want {
			t.Errorf("%s: GOGC is %d, want %d", c.what, got, c.want)
		}
	}
}

func TestGOGCFollowsTheHeap(t *testing.T) {
	limit, percent := debug.SetMemoryLimit(-1), debug.SetGCPercent(100)
	t.Cleanup(func() { debug.SetMemoryLimit(limit); debug.SetGCPercent(percent) })
	defer Limit(8<<30, func(string) string { return "" }).Close()
	await := func(want uint64) {
		t.Helper()
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for began := time.Now(); time.Since(began) < time.Minute; {
			runtime.GC()
			if metrics.Read(sample); sample[0].Value.Uint64() == want {
				return
			}
		}
		t.Fatalf("GOGC is %d, want %d", sample[0].Value.Uint64(), want)
	}
	await(mostGCPercent)
	table := make([]byte, 1<<30)
	await(25)
	runtime.KeepAlive(table)
	await(mostGCPercent)
}
