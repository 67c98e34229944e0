package client

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"lockd/test/testenv"
)

// The tests of this package must not import the server: see test/sdk, which also runs the examples.
var examples = flag.Bool("examples", false, "run the examples, against the cluster that LOCKD_ADDR names")

func TestMain(m *testing.M) {
	flag.Parse()
	testenv.UnsetProxyVariables()
	if !*examples {
		testenv.UnsetLockdVariables()
	}
	if skip := flag.Lookup("test.skip").Value; !*examples {
		_ = skip.Set(strings.TrimSuffix("^Example|"+skip.String(), "|")) // it accepts any text
	}
	code := m.Run()
	if stacks := leakedGoroutines(); stacks != "" && !*examples { // they leave Default open
		fmt.Fprintln(os.Stderr, "goroutines have outlived the tests:\n"+stacks)
		code = 1
	}
	os.Exit(code)
}

// leakedGoroutines returns all stacks if other goroutines than the caller's do not exit soon.
func leakedGoroutines() string {
	deadline := time.Now().Add(2 * time.Second)
	for ; runtime.NumGoroutine() > 1 && time.Now().Before(deadline); runtime.Gosched() {
	}
	stacks := make([]byte, 1<<20)
	_, others, _ := strings.Cut(string(stacks[:runtime.Stack(stacks, true)]), "\n\n")
	if !strings.Contains(others, "/client") && !strings.Contains(others, "net/http") {
		return ""
	}
	return others
}
