package lockctl

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"

	"lockd/test/real"
)

// The full suite mostly waits, so it runs several tests on each core. The short form keeps the cores busy, and
// leaves -parallel alone.
const testsPerCore, maxParallel = 4, 8

// binaries are built once for all tests.
var binaries real.Binaries

func TestMain(m *testing.M) {
	real.KeepDataInMemory()
	os.Exit(prepared(m))
}

func prepared(m *testing.M) int {
	flag.Parse()
	run, parallel := flag.Lookup("test.run").Value, flag.Lookup("test.parallel").Value
	if testing.Short() && run.String() == "" {
		_ = run.Set("^TestScripts") // a string flag accepts any value
	}
	if !testing.Short() {
		n := min(testsPerCore*runtime.GOMAXPROCS(0), maxParallel)
		if raceDetector { // its processes are too slow for that many short leases
			n /= 2
		}
		_ = parallel.Set(strconv.Itoa(n)) // it is a number
	}
	return real.BuildAndRun(m, &binaries, raceDetector)
}
