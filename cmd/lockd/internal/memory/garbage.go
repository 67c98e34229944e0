package memory

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// leastGarbage is the garbage that may gather between two collections of a small heap. It is one part
	// in garbageDivisor of the node's memory at most. With it, cycles over the stream take an eighth less CPU time.
	leastGarbage   = 64 << 20
	garbageDivisor = 16
	// firstGCPercent counts until the first collection. mostGCPercent bounds the heap if live data
	// grows suddenly.
	firstGCPercent, mostGCPercent = 75, 400
)

// gcPercent returns the GOGC for a heap with that many live bytes, of which the collector must scan
// some. A fixed percentage would collect a small heap many times a second, and leave a large lock table
// with much garbage, although that is cheap to collect: most of it has no pointers.
func gcPercent(live, scanned, limit uint64) int {
	garbage := max(live/4+scanned/2, min(leastGarbage, limit/garbageDivisor))
	return int(min(100*garbage/max(1, live), mostGCPercent))
}

// tuneGC sets GOGC after each collection, until stop is closed.
func tuneGC(limit uint64, stop <-chan struct{}) {
	// The next collection frees this object. A pointer keeps it from sharing memory with others.
	runtime.AddCleanup(new(*byte), func(struct{}) {
		select {
		case <-stop:
			return
		default:
		}
		samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
		metrics.Read(samples)
		percent := gcPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64(), limit)
		debug.SetGCPercent(percent)
		tuneGC(limit, stop)
	}, struct{}{})
}
