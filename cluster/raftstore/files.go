package raftstore

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	"lockd/cluster/datadir"
)

// spaceRemedy is what an operator has to do if the stores cannot be opened on a full disk.
const spaceRemedy = "free some space on the disk, but delete nothing in the data directory, then start the node again"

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

// isDiskFailure reports whether the disk has failed a call, which says nothing about the stored bytes.
func isDiskFailure(err error) bool {
	return hasErrno(err, syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS)
}

// diskRemedy returns what an operator has to do about an error that is no damage.
func diskRemedy(err error) string {
	if hasErrno(err, syscall.ENOSPC, syscall.EDQUOT) {
		return spaceRemedy
	}
	return datadir.OpenRemedy
}

// withRemedy adds diskRemedy to err, which may be nil.
func withRemedy(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; %s", err, diskRemedy(err))
}

// hasErrno reports whether one of the errnos caused err. BoltDB keeps only the text of the cause if
// it cannot grow its file.
func hasErrno(err error, errnos ...syscall.Errno) bool {
	return err != nil && slices.ContainsFunc(errnos, func(errno syscall.Errno) bool {
		return errors.Is(err, errno) || strings.HasSuffix(err.Error(), ": "+errno.Error())
	})
}
