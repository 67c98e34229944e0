//go:build linux

package disk

import (
	"os"
	"testing"
	"time"

	"lockd/test/real"
)

const (
	// callTime bounds one call, serveTime the time in which no call succeeds, and endTime
	// the time for which a node goes on with a failing disk.
	callTime  = 5 * time.Second
	serveTime = 15 * time.Second
	endTime   = 60 * time.Second
	agreeTime = 60 * time.Second
)

// binaries is built once for all tests.
var binaries real.Binaries

func TestMain(m *testing.M) { os.Exit(real.BuildAndRun(m, &binaries, false)) }

// needs skips the test unless it runs as root with these tools.
func needs(t *testing.T, tools ...string) {
	t.Helper()
	real.NeedRoot(t, "disk", tools...)
}
