//go:build !(linux || darwin || freebsd)

package datadir

import (
	"errors"
	"os"
)

var errLocked = errors.New("locked")

// lockFile is not available: two processes could write to one directory.
func lockFile(*os.File) error { return errors.ErrUnsupported }

func unlockFile(*os.File) {}

// keepFilesPrivate is not available: the directory's own rights protect the files.
func keepFilesPrivate() {}

// DiskSpace is not available on this system.
func DiskSpace(string) (total, free uint64, ok bool) { return 0, 0, false }
