//go:build linux || darwin || freebsd

package datadir

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

var errLocked = error(unix.EWOULDBLOCK)

// lockFile locks the file until it is closed, or the process ends.
func lockFile(file *os.File) error {
	for {
		if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// unlockFile ignores errors: closing the file unlocks it, too.
func unlockFile(file *os.File) { _ = unix.Flock(int(file.Fd()), unix.LOCK_UN) }

// keepFilesPrivate sets the process's umask, because raft's stores choose the modes of
// their files themselves.
func keepFilesPrivate() { unix.Umask(0o077) }

// DiskSpace returns the size of the file system that has dir, and how much of it is
// free, in bytes, as df does: the blocks reserved for root do not count. It returns
// false if the file system does not tell.
func DiskSpace(dir string) (total, free uint64, ok bool) {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil {
		return 0, 0, false
	}
	// The types of these fields differ between systems.
	block := uint64(fs.Bsize)
	return (uint64(fs.Blocks-fs.Bfree) + uint64(fs.Bavail)) * block, uint64(fs.Bavail) * block, true
}
