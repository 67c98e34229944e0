package testenv

import (
	"os"
	"testing"
)

// ShortDir is like tb.TempDir, but its path is short enough for a Unix socket, whatever TMPDIR is.
func ShortDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp("/tmp", "lockd-")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// AppendSystemPath is for tests that run standard utilities, such as sleep.
func AppendSystemPath() {
	_ = os.Setenv("PATH", os.Getenv("PATH")+":/usr/bin:/bin") // the name is valid
}
