//go:build linux || darwin || freebsd

package raftstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"lockd/cluster/datadir"

	"golang.org/x/sys/unix"
)

func TestNobodyElseCanReadTheDirectory(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 50)
	must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chmod(path, 0o777))
	}))
	unix.Umask(0)
	stores := open(t, dir)
	takeSnapshot(t, stores, 50)
	must(t, stores.Log.DeleteRange(1, 50)) // begins another file
	must(t, stores.Close())
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		must(t, err)
		status, err := entry.Info()
		must(t, err)
		if mode := status.Mode().Perm(); mode != 0o600 && !(entry.IsDir() && mode == 0o700) {
			t.Errorf("%s has mode %v", path, mode)
		}
		return nil
	}))
}

func TestNothingIsWrittenThroughASymbolicLink(t *testing.T) {
	for _, name := range []string{datadir.IdentityFile + ".new", datadir.IdentityFile, datadir.StateFile, datadir.LogFolder, datadir.SnapshotsFolder, "snapshots/permTest"} {
		dir, elsewhere := t.TempDir(), filepath.Join(t.TempDir(), "elsewhere")
		must(t, os.WriteFile(elsewhere, []byte("valuable"), 0o400))
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.Symlink(elsewhere, filepath.Join(dir, name)))
		stores, err := Open(single(t, dir))
		if err == nil {
			t.Errorf("%s: not refused", name)
			must(t, stores.Close())
		}
		if text, err := os.ReadFile(elsewhere); err != nil || string(text) != "valuable" {
			t.Errorf("%s: %q was written, %v", name, text, err)
		}
		if status, err := os.Stat(elsewhere); err != nil || status.Mode().Perm() != 0o400 {
			t.Errorf("%s: %v, %v", name, status.Mode(), err)
		}
	}
}
