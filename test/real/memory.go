package real

import (
	"cmp"
	"os"
	"syscall"
	"testing"
)

// dataVariable says where clusters keep their files, if not in the usual temporary directory.
const dataVariable = "LOCKD_TEST_DATA"

// KeepDataInMemory has all clusters keep their files in /dev/shm, if that has room. It is for the
// TestMain of tests that expect each request to succeed at once: on a shared disk, one fsync can
// take seconds.
func KeepDataInMemory() {
	const dir, needed = "/dev/shm", 2 << 30
	var space syscall.Statfs_t
	if syscall.Statfs(dir, &space) == nil && uint64(space.Bavail)*uint64(space.Bsize) >= needed {
		_ = os.Setenv(dataVariable, cmp.Or(os.Getenv(dataVariable), dir)) // the name is valid
	}
}

// clusterDir returns an empty directory that is removed when the test ends.
func clusterDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp(os.Getenv(dataVariable), "lockd-test-")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
