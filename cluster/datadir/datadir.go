package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/atomicfile"
	"lockd/internal/setaside"
)

// All files of a data directory, each with the package that writes it.
const (
	IdentityFile    = "cluster.json"   // this package
	StateFile       = "raft.db"        // raftstore
	LogFolder       = "wal"            // raftstore
	SnapshotsFolder = "snapshots"      // raftstore
	KeyFile         = "cluster.key"    // clusterkey
	AddressesFile   = "addresses.json" // addressbook
	MeetingsFile    = "meetings.json"  // clonecheck
	CallersFile     = "callers.json"   // othercluster
	AuditFile       = "audit.json"     // auditlog
	SocketFile      = "lockd.sock"     // unixsocket
)

// The errors of a data directory. The message says what the operator has to do.
var (
	// ErrForeign: the directory belongs to another member or cluster.
	ErrForeign = errors.New("data directory belongs to another node")
	// ErrIncomplete: the directory has lost some of its files.
	ErrIncomplete = errors.New("data directory is incomplete")
	// ErrInUse: another process has the directory open.
	ErrInUse = errors.New("data directory is in use")
)

// OpenRemedy says what an operator has to do; docs/TROUBLESHOOTING.md says more.
const OpenRemedy = "check the disk (space, health, mount, permissions), then start the node again"

// Create creates a data directory that only this user can read, if there is none.
func Create(dir string) error {
	keepFilesPrivate()
	if err := makeDirectory(dir); err != nil {
		return fmt.Errorf("data directory: %w; %s", err, OpenRemedy)
	}
	return nil
}

// Lock makes sure that no other process uses the data directory, until the result is
// closed. It writes nothing. It returns an error that wraps ErrInUse if there is another one.
func Lock(dir string) (io.Closer, error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("data directory: %w; %s", err, OpenRemedy)
	}
	switch err := lockFile(file); {
	case errors.Is(err, errLocked):
		err = fmt.Errorf("%w: another process has locked %s; stop it, or give this node a directory of its own", ErrInUse, dir)
		return nil, errors.Join(err, file.Close())
	case err != nil:
		return nil, errors.Join(fmt.Errorf("lock %s: %w; %s", dir, err, OpenRemedy), file.Close())
	}
	return lock{file}, nil
}

// lock is a locked directory.
type lock struct{ file *os.File }

// Close unlocks first. A child process shares the lock between its fork and its exec, so closing the
// file alone could leave the directory locked for a moment.
func (l lock) Close() error {
	unlockFile(l.file)
	return l.file.Close()
}

// makeDirectory creates the directory and fsyncs the parents of what it has created,
// so that a power cut does not take the directory away once it has votes in it.
func makeDirectory(dir string) error {
	dir = filepath.Clean(dir)
	var parents []string
	for created := dir; !Exists(created); created = filepath.Dir(created) {
		parents = append(parents, filepath.Dir(created))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	// An earlier start may have been cut short before it came to this.
	if len(parents) == 0 && !Exists(filepath.Join(dir, IdentityFile)) {
		parents = []string{filepath.Dir(dir)}
	}
	for _, parent := range parents {
		// A process that may not read the parent has not created dir either.
		if err := atomicfile.SyncDirectory(parent); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	return nil
}

// MakePrivate lets this user alone read and write what is in the directory, and refuses
// symbolic links. Others could otherwise read who holds what, or have this process write
// to a file elsewhere.
func MakePrivate(dir string, logger hclog.Logger) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && setaside.IsFolder(name) {
			return fs.SkipDir // the node uses nothing in there
		}
		if err == nil {
			err = makeEntryPrivate(filepath.Join(dir, name), entry, logger)
		}
		isForeign := errors.Is(err, fs.ErrPermission)               // lost+found, for example
		isReplaced := name != "." && errors.Is(err, fs.ErrNotExist) // by another part of this process
		if isForeign || isReplaced {
			return nil
		}
		return err
	})
}

func makeEntryPrivate(path string, entry fs.DirEntry, logger hclog.Logger) error {
	if entry.Type()&fs.ModeSymlink != 0 {
		return fmt.Errorf("%s is a symbolic link, which lockd does not follow in its directory: "+
			"replace it with its target", path)
	}
	status, err := entry.Info()
	if err != nil {
		return err
	}
	mode := fs.FileMode(0o600)
	if entry.IsDir() {
		mode = 0o700
	}
	if status.Mode().Perm() == mode {
		return nil
	}
	err = os.Chmod(path, mode)
	if errors.Is(err, fs.ErrPermission) { // the root of a volume often belongs to another user
		logger.Warn("other users may have access: make the user that runs lockd the owner", "path", path, "error", err)
	}
	return err
}

// Exists reports whether there is a file at path. A file that cannot be looked at counts.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
