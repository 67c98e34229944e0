package testenv

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// UnsetProxyVariables is for the TestMain of tests whose clients connect to made-up host names.
// A test cannot do this for itself, because net/http reads the variables only once. Call it after
// any go command, which may need the proxy to download modules.
func UnsetProxyVariables() {
	unset(func(name string) bool { return strings.HasSuffix(strings.ToUpper(name), "_PROXY") })
}

// testVariables are the prefixes of the variables that configure tests. Begin a new one with
// LOCKD_TEST_.
var testVariables = []string{
	"LOCKD_TEST_", "LOCKD_BINARY", "LOCKD_DEBIAN", "LOCKD_DRIVERS", "LOCKD_FAULT_", "LOCKD_GATE_",
	"LOCKD_SCREENSHOTS", "LOCKD_SIM_", "LOCKD_WRITE_REFERENCE",
}

// UnsetLockdVariables is for TestMain. It removes what lockd, lockctl and the clients would read:
// the developer's own cluster, credentials and settings, or an enclosing "lockctl run".
func UnsetLockdVariables() {
	unset(func(name string) bool {
		beginsName := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		return beginsName("LOCKD_") && !slices.ContainsFunc(testVariables, beginsName)
	})
}

// UnsetGitVariables is for a test that runs git in a repository of its own. In a git hook, these
// variables would turn its commands against the developer's repository.
func UnsetGitVariables(tb testing.TB) {
	for _, name := range []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"} {
		tb.Setenv(name, "") // restores the value after the test
		_ = os.Unsetenv(name)
	}
}

func unset(matches func(name string) bool) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); matches(name) {
			_ = os.Unsetenv(name) // it cannot fail on Unix
		}
	}
}
