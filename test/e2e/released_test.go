package e2e

import (
	"archive/zip"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// unpackRelease returns a folder with the files that version 0.1.0 wrote: "data", the directory of a
// stopped cluster of one, and "backup". Its cluster key protects nothing else. Never renew the archive.
func unpackRelease(t *testing.T) string {
	t.Helper()
	archive, err := zip.OpenReader("testdata/0.1.0.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir := t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(dir, "data", "cluster.key"), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// checkReleasedState checks what both files have. "late" is in the log, the rest in a snapshot.
func checkReleasedState(t *testing.T, k *caller) {
	t.Helper()
	for run, holders := range map[string][]api.Hold{"first": k.key("slots").Holders, "second": k.lock("prod").Holders, "fourth": k.lock("late").Holders} {
		if len(holders) != 1 || holders[0].RunID != run {
			t.Errorf("the hold of run %s is now %+v", run, holders)
		}
	}
	k.get("/v1/users/ci")
}

func TestANodeStartsWithTheDirectoryOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	c := real.New(t, binaries, 1)
	n := c.Nodes[0]
	n.Dir = filepath.Join(unpackRelease(t), "data")
	n.Args = []string{"--cluster-key=" + filepath.Join(n.Dir, "cluster.key")}
	c.StartAll()
	k := newCaller(t, c)
	checkReleasedState(t, k)
	k.post(http.StatusOK, "/v1/locks/release", api.LockRelease{Ref: "prod", RunID: "second"})
	if got := k.lock("prod/db").Holders; len(got) != 1 || got[0].RunID != "third" || got[0].Token != 4 {
		t.Errorf("the waiter did not get the lock with the next token: %+v", got)
	}
}

func TestABackupOfTheFirstReleaseIsRestored(t *testing.T) {
	t.Parallel()
	c := real.New(t, binaries, 1)
	// The backup grows older, and so does a commit that is tested later.
	c.Nodes[0].Command = "init"
	c.Nodes[0].Args = []string{"--from", filepath.Join(unpackRelease(t), "backup"), "--trust-clock"}
	c.StartAll()
	checkReleasedState(t, newCaller(t, c))
}
