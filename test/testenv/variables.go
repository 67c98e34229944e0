package testenv

import (
	"os"
	"strings"
)

// UnsetProxyVariables is for the TestMain of tests whose clients connect to made-up host names.
// A test cannot do this for itself, because net/http reads the variables only once. Call it after
// any go command, which may need the proxy to download modules.
func UnsetProxyVariables() {
	unset(func(name string) bool { return strings.HasSuffix(strings.ToUpper(name), "_PROXY") })
}

func unset(matches func(name string) bool) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); matches(name) {
			_ = os.Unsetenv(name) // it cannot fail on Unix
		}
	}
}
