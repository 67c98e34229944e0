package cluster_test

import (
	"runtime/debug"
	"testing"
)

// Most tests have a small heap, which by default the collector would scan many times a second.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(1 << 30)
	m.Run()
}
