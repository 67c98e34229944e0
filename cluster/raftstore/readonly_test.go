//go:build linux

package raftstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"

	"lockd/cluster/datadir"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// openers are the ways in which a start and a recovery open a directory.
func openers(t *testing.T, dir string) map[string]func() (*Stores, error) {
	return map[string]func() (*Stores, error){
		"Open":     func() (*Stores, error) { return Open(single(t, dir)) },
		"OpenCopy": func() (*Stores, error) { return OpenCopy(dir) },
	}
}

// filledWithSnapshot returns a directory with 50 entries and a snapshot at index, and the snapshot's folder.
func filledWithSnapshot(t *testing.T, index uint64) (dir, snapshot string) {
	dir = t.TempDir()
	fill(t, dir, 50)
	stores := open(t, dir)
	snapshot = filepath.Join(dir, datadir.SnapshotsFolder, takeSnapshot(t, stores, index))
	must(t, stores.Close())
	return dir, snapshot
}

func modificationTimes(t *testing.T, dir string) (text string) {
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		text += fmt.Sprintln(path, info.Size(), info.ModTime())
		return err
	}))
	return text
}

func limit(t *testing.T, resource int, most uint64) (restore func()) {
	var was unix.Rlimit
	must(t, unix.Getrlimit(resource, &was))
	must(t, unix.Setrlimit(resource, &unix.Rlimit{Cur: most, Max: was.Max}))
	restore = sync.OnceFunc(func() { must(t, unix.Setrlimit(resource, &was)) })
	t.Cleanup(restore)
	return restore
}

func TestOpenCopyWritesNowhere(t *testing.T) {
	// A snapshot beyond the log is what a crash during its installation leaves. Open clears that log.
	for index, wantLast := range map[uint64]uint64{23: 50, 80: 0} {
		t.Run(fmt.Sprint(index), func(t *testing.T) {
			dir, snapshot := filledWithSnapshot(t, index)
			must(t, os.Mkdir(filepath.Join(filepath.Dir(snapshot), "7-90-1"+unfinished), 0o700))
			before := modificationTimes(t, dir)
			t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
			stores, err := OpenCopy(dir)
			must(t, err)
			last, _ := stores.Log.LastIndex()
			snapshots, err := stores.Snapshots.List()
			if err != nil || len(snapshots) != 1 || snapshots[0].Index != index || last != wantLast {
				t.Fatalf("the log ends at %d, and the snapshots are %v: %v", last, snapshots, err)
			}
			_, content, err := stores.Snapshots.Open(snapshots[0].ID)
			must(t, err)
			if text, _ := io.ReadAll(content); string(text) != strings.Repeat("state", 100) {
				t.Errorf("the snapshot has %q", text)
			}
			must(t, errors.Join(content.Close(), stores.Close()))
			if after := modificationTimes(t, dir); after != before {
				t.Errorf("before:\n%safter:\n%s", before, after)
			}
		})
	}
}

func TestOpenCopyFindsDamage(t *testing.T) {
	dir, snapshot := filledWithSnapshot(t, 23)
	before := readFiles(t, dir)
	for _, path := range []string{
		filepath.Join(snapshot, contentFile), filepath.Join(snapshot, descriptionFile), logFile(t, dir),
		filepath.Join(dir, datadir.StateFile),
	} {
		for _, left := range []int{0, len(before[path].bytes) / 4} {
			before.restore(t)
			writeSized(t, path, before[path].bytes[:left], int64(left))
			if _, err := OpenCopy(dir); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s with %d bytes: %v", filepath.Base(path), left, err)
			}
		}
	}
}

func wantNoDamage(t *testing.T, what string, err error) {
	t.Helper()
	if errors.Is(err, ErrDamaged) || errors.Is(err, datadir.ErrIncomplete) || strings.Contains(err.Error(), "replace") {
		t.Errorf("%s: %v", what, err)
	}
}

func TestALackOfDescriptorsAtAnyStepIsNoDamage(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a finalizer could close files meanwhile
	dir, _ := filledWithSnapshot(t, 23)
	for name, open := range openers(t, dir) {
		for most := uint64(0); ; most++ {
			restore := limit(t, unix.RLIMIT_NOFILE, most)
			stores, err := open()
			if restore(); err == nil {
				must(t, stores.Close())
				break
			}
			if wantNoDamage(t, name, err); !strings.Contains(err.Error(), "too many open files") {
				t.Fatalf("%s with %d files: %v", name, most, err)
			}
		}
	}
}

func TestALimitOnTheSizeOfFilesIsNoDamage(t *testing.T) {
	// The limit would also hit the file in which go test notes what the tests have opened.
	if alone := "LOCKD_TEST_ALONE"; os.Getenv(alone) == "" {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), alone+"=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	dir, _ := filledWithSnapshot(t, 23)
	stores := open(t, dir)
	must(t, errors.Join(stores.Log.DeleteRange(1, 50), stores.Close()))
	must(t, os.Remove(logFile(t, dir))) // as if the process had crashed before it created the empty file
	restore := limit(t, unix.RLIMIT_FSIZE, 1<<20)
	_, err := Open(single(t, dir))
	if restore(); err == nil {
		t.Fatal("the limit has no effect")
	}
	wantNoDamage(t, "Open", err)
	must(t, open(t, dir).Close())
}

func TestVotesThatAnotherProgramHasLockedAreNoDamage(t *testing.T) {
	t.Parallel()
	dir, _ := filledWithSnapshot(t, 23)
	other, _, err := openBolt(filepath.Join(dir, datadir.StateFile), false)
	must(t, err)
	defer other.Close()
	for name, open := range openers(t, dir) {
		if _, err := open(); !errors.Is(err, datadir.ErrInUse) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAFailedReadOfTheLogEndsTheNodeAndIsNoDamage(t *testing.T) {
	dir, _ := filledWithSnapshot(t, 23)
	fatal := make(chan error, 1)
	config := single(t, dir)
	config.OnFatal = func(err error) { fatal <- err }
	stores, err := Open(config)
	must(t, err)
	defer stores.Close()
	// Reads fail once the descriptor of the log's file is one that only writes.
	sink, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	must(t, err)
	defer sink.Close()
	path, err := filepath.EvalSymlinks(logFile(t, dir))
	must(t, err)
	for fd := range 1024 {
		if target, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)); target == path {
			must(t, unix.Dup3(int(sink.Fd()), fd, unix.O_CLOEXEC))
		}
	}
	go func() { fatal <- fmt.Errorf("GetLog has returned %v", stores.Log.GetLog(30, new(raft.Log))) }()
	if err = <-fatal; !errors.Is(err, errUnreadable) {
		t.Fatal(err)
	}
	wantNoDamage(t, "GetLog", err)
}
