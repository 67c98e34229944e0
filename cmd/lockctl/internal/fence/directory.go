package fence

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"lockd/internal/atomicfile"
)

const (
	groupMayWrite fs.FileMode = 0o020
	allMayWrite   fs.FileMode = 0o002
)

// A directory holds the state of fences. An account that can write there can stop any of their jobs.
type directory struct {
	// Root keeps the link of another account from leading out of the directory.
	*os.Root
	owner, group int
	isShared     bool
}

// DefaultDir returns the directory of an account that shares its fences with no other. It disregards
// XDG_STATE_HOME: if a login set that and ssh did not, one account would have two states.
func DefaultDir(home string) (string, error) {
	info, err := os.Stat(home)
	switch {
	case home == "":
		return "", errors.New("HOME is not set")
	case err != nil:
		return "", err
	case !isOwnOrRoots(info): // sudo may keep HOME
		return "", fmt.Errorf("HOME is %s, which belongs to another account", home)
	}
	return filepath.Join(home, ".local", "state", "lockd", "fence"), nil
}

// openDirectory creates a missing directory for this account alone.
func openDirectory(path string) (*directory, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	if err := makeDirectory(path); err != nil {
		return nil, err
	}
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(resolved)
	if err != nil {
		return nil, err
	}
	if info.Mode()&allMayWrite != 0 {
		return nil, fmt.Errorf("every account can write to %s, and so could stop your jobs. "+
			"Give it to a group, with mode 2770", path)
	}
	for _, way := range []string{path, resolved} {
		if err := checkParents(way); err != nil {
			return nil, err
		}
	}
	root, err := os.OpenRoot(resolved)
	if err != nil {
		return nil, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	return &directory{root, int(stat.Uid), int(stat.Gid), info.Mode()&groupMayWrite != 0}, nil
}

// makeDirectory is os.MkdirAll with the fsyncs that let the new directories outlive a crash.
func makeDirectory(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(path)
	if err := makeDirectory(parent); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return atomicfile.SyncDirectory(parent)
}

// checkParents refuses a path that any account could have made, or can replace.
func checkParents(path string) error {
	parent := filepath.Dir(path)
	if parent == path {
		return nil
	}
	above, err := os.Stat(parent)
	if err != nil {
		return err
	}
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	isProtected := above.Mode()&fs.ModeSticky != 0 && isOwnOrRoots(info)
	if above.Mode()&allMayWrite != 0 && !isProtected {
		return fmt.Errorf("every account can write to %s, so another one may control %s. Choose another --dir", parent, path)
	}
	return checkParents(parent)
}

func isOwnOrRoots(info fs.FileInfo) bool {
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner == 0 || owner == os.Geteuid()
}

// create makes a new file for the accounts that can write to d, whatever the umask is. No other account may
// read it, because that is enough to lock it.
func (d *directory) create(name string) (*os.File, error) {
	file, err := d.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := d.share(file); err != nil {
		return nil, errors.Join(err, file.Close(), d.Remove(name))
	}
	return file, nil
}

func (d *directory) share(file *os.File) error {
	if os.Geteuid() == 0 && d.owner != 0 {
		if err := file.Chown(d.owner, -1); err != nil {
			return err
		}
	}
	if !d.isShared {
		return nil
	}
	if err := file.Chown(-1, d.group); err != nil {
		return err
	}
	return file.Chmod(0o660)
}
