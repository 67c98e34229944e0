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

// limitRemedy is what an operator has to do if the process may not have what the stores need.
const limitRemedy = "raise the limits of this process (ulimit -a), then start it again"

// outOfDescriptors reports whether a file could not be opened because too many are open,
// which says nothing about the disk.
func outOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// systemErrnos are the failures of the disk, and the limits and refusals of the system.
var systemErrnos = []syscall.Errno{
	syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS, syscall.EFBIG, syscall.ESTALE, syscall.ENOTCONN,
	syscall.ETIMEDOUT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EAGAIN, syscall.ENOLCK,
	syscall.EACCES, syscall.EPERM, syscall.ENODEV, syscall.ENOSYS, syscall.ENOTSUP,
}

// isSystemFailure reports whether the system has failed or refused a call, which says nothing about the
// stored bytes. A file that is missing is another matter.
func isSystemFailure(err error) bool {
	failed := new(fs.PathError)
	return errors.As(err, &failed) && !errors.Is(err, fs.ErrNotExist) || hasErrno(err, systemErrnos...)
}

// diskRemedy returns what an operator has to do about an error that is no damage.
func diskRemedy(err error) string {
	if hasErrno(err, syscall.ENOSPC, syscall.EDQUOT) {
		return spaceRemedy
	}
	if hasErrno(err, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EFBIG) {
		return limitRemedy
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
