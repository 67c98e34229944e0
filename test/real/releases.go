package real

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A Release is a version that people run. Level is its highest level.
type Release struct {
	Version, Commit string
	Level           uint32
}

// Releases has the oldest one first.
var Releases = []Release{
	{"0.1.0", "a169c87ab5abdee6eb420a4f62ba6b8dc72fa604", 1},
	{"0.2.0", "2e71aff86958011ff9ad4c8e1e0b0ec82fc4ec89", 2},
	{"0.3.0", "7e8d6878740217e298d62cf57b6deaa172e19eb9", 3},
	{"0.4.0", "25902569b6f47e8d80989aff27b2bf900db7a093", 4},
	{"0.5.0", "d24a3f9daa919202178092b64a7daaf1a8a9029b", 5},
	{"0.6.0", "244292937368ddd8684823a34d3d2147dcc46af7", 5},
	{"0.6.1", "bc47041fea70252af5cfb0947cd9a37889221952", 5},
	{"0.7.0", "08249b6b8e9289443ee097071cee81e5b61595d3", 5},
	{"0.8.0", "2837d44c9b26bb2ab86687c04cbc962d95e608f2", 5},
	{"0.9.0", "5c483fd8be8a1a34c430d08edd565fac05f1ae9d", 5},
	{"0.10.0", "b658c699eed96bf84ab6c3a090bf75f2e777cd26", 6},
}

// Source returns a temporary directory with the release's files. It skips the test if git lacks the commit.
func (r Release) Source(tb testing.TB) string {
	tb.Helper()
	dir := tb.TempDir()
	r.extract(tb, dir)
	return dir
}

// Built returns a folder below build/ with the release's files, and its programs in bin. Only the first
// call builds them. It skips the test if git lacks the commit.
func (r Release) Built(tb testing.TB) (tree string, programs Binaries) {
	tb.Helper()
	releases := filepath.Join(Root(), "build", "releases")
	tree = filepath.Join(releases, r.Commit)
	programs = Binaries(filepath.Join(tree, "bin"))
	if _, err := os.Stat(tree); err == nil {
		return tree, programs
	}
	// The folder gets its name last, so an interrupted build is never used.
	if err := errors.Join(os.MkdirAll(releases, 0o755), leaveToOwner(releases)); err != nil {
		tb.Fatal(err)
	}
	unfinished, err := os.MkdirTemp(releases, "unfinished-")
	if err != nil {
		tb.Fatal(err)
	}
	defer os.RemoveAll(unfinished)
	r.extract(tb, unfinished)
	// Without -buildvcs=false, the programs would name the commit of this clone.
	build := exec.Command("go", "build", "-buildvcs=false", "-o", "bin/", "./cmd/lockd", "./cmd/lockctl")
	build.Dir = unfinished
	if out, err := build.CombinedOutput(); err != nil {
		tb.Fatalf("go build: %v\n%s", err, out)
	}
	err = errors.Join(os.Chmod(unfinished, 0o755), os.Rename(unfinished, tree))
	if err != nil && !errors.Is(err, os.ErrExist) { // another suite may have built the same release meanwhile
		tb.Fatal(err)
	}
	return tree, programs
}

// Drivers returns the folder that the release's test/clients/install.sh has filled. Only the first call runs that.
func (r Release) Drivers(tb testing.TB) string {
	tb.Helper()
	tree, _ := r.Built(tb)
	drivers := filepath.Join(tree, "build", "clients")
	installed := filepath.Join(drivers, "installed")
	if _, err := os.Stat(installed); err == nil {
		return drivers
	}
	install := exec.Command("test/clients/install.sh", drivers)
	install.Dir = tree
	if out, err := install.CombinedOutput(); err != nil {
		tb.Fatalf("install.sh: %v\n%s", err, out)
	}
	if err := os.WriteFile(installed, nil, 0o644); err != nil {
		tb.Fatal(err)
	}
	return drivers
}

func (r Release) extract(tb testing.TB, dir string) {
	tb.Helper()
	archive := filepath.Join(tb.TempDir(), "source.tar")
	if out, err := exec.Command("git", "-C", Root(), "archive", "-o", archive, r.Commit).CombinedOutput(); err != nil {
		tb.Skipf("this clone lacks the commit of %s (try 'git fetch --unshallow'): %v: %s", r.Version, err, out)
	}
	if out, err := exec.Command("tar", "-C", dir, "-xf", archive).CombinedOutput(); err != nil {
		tb.Fatalf("tar: %v: %s", err, out)
	}
}
