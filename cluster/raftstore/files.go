package raftstore

import (
	"errors"
	"io/fs"
	"syscall"
)

// outOfDescriptors reports whether a file could not be opened because too many are open,
// which says nothing about the disk.
func outOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// isRefused reports whether the system did not let this process open or read a file. A
// file that is missing is another matter.
func isRefused(err error) bool {
	failed := new(fs.PathError)
	return errors.As(err, &failed) && !errors.Is(err, fs.ErrNotExist)
}
