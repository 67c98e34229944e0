package setaside

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"lockd/internal/atomicfile"
)

// Remedy tells the operator of a node what to do with a data directory that is beyond repair.
const Remedy = "this node must not use it: run `lockd set-aside` here, and `lockctl member replace NAME` on " +
	"another member. Then run the command that it prints here, or just restart this node if it has " +
	"--initial-cluster (docs/OPERATIONS.md)"

const (
	prefix = "set-aside-"
	// unfinished is the name of the folder until it contains all files.
	unfinished = prefix + "unfinished"
	timeLayout = "20060102T150405Z"
)

// IsFolder reports whether name is that of a folder which Move has made.
func IsFolder(name string) bool { return strings.HasPrefix(name, prefix) }

// IsUnfinished reports whether a call of Move was cut short in dir.
func IsUnfinished(dir string) bool { return exists(filepath.Join(dir, unfinished)) }

// Move moves the entries of dir with the given names into a folder that is named after now, and returns
// its path. It moves them in order, each durably before the next, and skips those that do not exist.
// It returns "" if there was nothing to do.
func Move(dir string, names []string, now time.Time) (folder string, err error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !exists(filepath.Join(dir, name)) })
	if len(names) == 0 && !IsUnfinished(dir) {
		return "", nil
	}
	target := filepath.Join(dir, unfinished)
	// Another program may have made a file anew since a call was cut short.
	if slices.ContainsFunc(names, func(name string) bool { return exists(filepath.Join(target, name)) }) {
		if _, err := finish(dir, now); err != nil {
			return "", err
		}
	}
	if err := os.Mkdir(target, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	if err := atomicfile.SyncDirectory(dir); err != nil {
		return "", err
	}
	for _, name := range names {
		if err := moveEntry(dir, target, name); err != nil {
			return "", err
		}
	}
	return finish(dir, now)
}

func moveEntry(from, to, name string) error {
	path := filepath.Join(from, name)
	switch err := os.Rename(path, filepath.Join(to, name)); {
	case errors.Is(err, syscall.EBUSY):
		return fmt.Errorf("%s is a mount point: unmount it, and run the command again", path)
	case err != nil:
		return err
	}
	return errors.Join(atomicfile.SyncDirectory(to), atomicfile.SyncDirectory(from))
}

// finish gives the unfinished folder a name that is free, and returns its path.
func finish(dir string, now time.Time) (string, error) {
	first := filepath.Join(dir, prefix+now.UTC().Format(timeLayout))
	folder := first
	for number := 2; exists(folder); number++ {
		folder = fmt.Sprintf("%s-%d", first, number)
	}
	if err := os.Rename(filepath.Join(dir, unfinished), folder); err != nil {
		return "", err
	}
	return folder, atomicfile.SyncDirectory(dir)
}

// exists does not follow a symbolic link.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
