package real

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"

	"lockd/test/testenv"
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
	testenv.UnsetLockdVariables()
	testenv.AppendSystemPath()
	syscall.Umask(0o022) // lockctl fence refuses a directory that others can write to
	var err error
	if *binaries, err = Build(race); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// Long reports whether the suites run in full length. LOCKD_TEST_LENGTH says so: it is "long", or else
// "short" or empty. The Makefile sets it to LENGTH.
func Long() bool {
	length := os.Getenv("LOCKD_TEST_LENGTH")
	if length != "" && length != "short" && length != "long" {
		panic(fmt.Sprintf("real: LOCKD_TEST_LENGTH is %q, want short or long", length))
	}
	return length == "long"
}

// ByLength returns long if the suites run in full length, and else short.
func ByLength[T any](long, short T) T {
	if Long() {
		return long
	}
	return short
}

// NeedRoot skips the test unless it runs as root and the tools are installed. target is the make
// target that runs the test.
func NeedRoot(tb testing.TB, target string, tools ...string) {
	tb.Helper()
	if os.Geteuid() != 0 {
		tb.Skipf("this test needs root: run 'make %s' as root", target)
	}
	NeedTools(tb, target, tools...)
}

// NeedTools is NeedRoot for a test that any user can run.
func NeedTools(tb testing.TB, target string, tools ...string) {
	tb.Helper()
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			tb.Skipf("%s is missing: run 'make deps SUITE=%s'", tool, target)
		}
	}
}
