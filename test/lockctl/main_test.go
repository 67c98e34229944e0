package lockctl

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"testing"

	"lockd/test/real"
)

// parallelScripts is how many scripts run at the same time. They mostly wait.
const parallelScripts = 8

// binaries are built once for all tests.
var binaries real.Binaries

func TestMain(m *testing.M) {
	real.KeepDataInMemory()
	os.Exit(prepared(m))
}

func prepared(m *testing.M) int {
	flag.Parse()
	if run := flag.Lookup("test.run").Value; testing.Short() && run.String() == "" {
		_ = run.Set("TestScripts/^cluster_") // a string flag accepts any value
	}
	parallel := parallelScripts
	if raceDetector { // its processes are too slow for that many short leases
		parallel /= 2
	}
	if err := flag.Set("test.parallel", strconv.Itoa(parallel)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return real.BuildAndRun(m, &binaries, raceDetector)
}
