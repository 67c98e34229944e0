package real

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
)

// BuildAndRun is for TestMain: it builds the binaries, runs the tests and returns the exit
// code. The processes that the tests start receive HUP, INT and QUIT, even if the tests were
// started by nohup or in the background of a script, which ignore these signals.
func BuildAndRun(m *testing.M, binaries *Binaries, race bool) int {
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
	dir, err := os.MkdirTemp("", "lockd-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if *binaries, err = Build(dir, race); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// NeedRoot skips the test unless it runs as root and the tools are installed. The message names
// the make target that runs the tests and installs the tools.
func NeedRoot(tb testing.TB, target string, tools ...string) {
	tb.Helper()
	if os.Geteuid() != 0 {
		tb.Skipf("this test needs root: run 'make %s' as root", target)
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			tb.Skipf("%s is missing: run 'make %s' as root on Debian, or install the package that has it", tool, target)
		}
	}
}
