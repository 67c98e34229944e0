package host

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
)

// Check returns an error unless a node could open the ports and write the files of c now. The addresses
// must be resolved. willExist is as in CheckPaths.
func Check(c *config.Config, willExist func(dir string) bool) error {
	return errors.Join(CheckPaths(c, willExist), errors.Join(CheckPorts(c)...))
}

// CheckPorts opens both ports for a moment, and returns an error for each that it cannot open. It wraps
// syscall.EADDRINUSE if another process has the port, and otherwise config.ErrUsage.
func CheckPorts(c *config.Config) (problems []error) {
	if _, port, _ := net.SplitHostPort(c.Peer.Listen); port != "0" && overlap(c.Client.Listen, c.Peer.Listen) {
		return []error{fmt.Errorf("%w: --listen %s and --peer-listen %s: clients and nodes need different ports",
			config.ErrUsage, c.Client.Listen, c.Peer.Listen)}
	}
	for _, port := range [][2]string{{"--listen", c.Client.Listen}, {"--peer-listen", c.Peer.Listen}} {
		listener, err := net.Listen("tcp", port[1])
		switch {
		case err == nil:
			_ = listener.Close() // it has accepted nothing
		case errors.Is(err, syscall.EADDRINUSE):
			problems = append(problems, ExplainListen(port[0], err))
		default:
			problems = append(problems, fmt.Errorf("%w: %s: %w", config.ErrUsage, port[0], ExplainListen(port[0], err)))
		}
	}
	return problems
}

// overlap reports whether two listeners would compete for one port.
func overlap(a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(a)
	hostB, portB, _ := net.SplitHostPort(b)
	return portA == portB && (hostA == hostB || IsWildcard(hostA) || IsWildcard(hostB))
}

// IsWildcard reports whether a listener with this host listens on all addresses.
func IsWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// ExplainListen adds what to do when the port of a flag cannot be opened.
func ExplainListen(flag string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: another program, or another lockd, uses this port; stop it or give another %s",
			err, flag)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w: no interface of this machine has that address; correct %s", err, flag)
	}
	return err
}

// CheckPaths returns an error that wraps config.ErrUsage unless this process could write the data
// directory, the audit log and the socket. willExist reports whether another program creates a missing
// directory before the node starts.
func CheckPaths(c *config.Config, willExist func(dir string) bool) error {
	var problems []error
	note := func(flag, path string, err error) {
		if err != nil {
			problems = append(problems, fmt.Errorf("%w: %s %s: %w", config.ErrUsage, flag, path, err))
		}
	}
	dataDir, _ := filepath.Abs(c.DataDir)
	isPending := func(dir string) bool {
		dir, _ = filepath.Abs(dir)
		return !datadir.Exists(dir) && (IsWithin(dataDir, dir) || willExist(dir))
	}
	if existing := dataDir; datadir.Exists(dataDir) || !willExist(dataDir) {
		for !datadir.Exists(existing) {
			existing = filepath.Dir(existing)
		}
		note("--data-dir", c.DataDir, checkDirectory(existing))
	}
	if c.AuditLog != "" && !isPending(filepath.Dir(c.AuditLog)) {
		note("--audit-log", c.AuditLog, checkFile(c.AuditLog))
	}
	if c.Socket != "" && !isPending(filepath.Dir(c.Socket)) {
		note("--socket", c.Socket, checkDirectory(filepath.Dir(c.Socket)))
		if status, err := os.Lstat(c.Socket); err == nil && status.Mode()&fs.ModeSocket == 0 {
			note("--socket", c.Socket, errors.New("another kind of file has this name"))
		}
	}
	return errors.Join(problems...)
}

// IsSameFile reports whether both paths lead to one file.
func IsSameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// IsWithin reports whether path is dir or lies below it.
func IsWithin(path, dir string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

// checkDirectory returns an error unless this process can create files in dir.
func checkDirectory(dir string) error {
	switch status, err := os.Stat(dir); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the directory %s does not exist", dir)
	case err != nil:
		return err
	case !status.IsDir():
		return fmt.Errorf("%s is not a directory", dir)
	}
	return checkAccess(dir, unix.W_OK|unix.X_OK)
}

// checkFile returns an error unless this process can write or create the file at path.
func checkFile(path string) error {
	switch status, err := os.Stat(path); {
	case err != nil:
		return checkDirectory(filepath.Dir(path))
	case status.IsDir():
		return errors.New("that is a directory: name a file")
	}
	return cmp.Or(CheckOwner(path, path), checkAccess(path, unix.R_OK|unix.W_OK))
}

func checkAccess(path string, mode uint32) error {
	if err := unix.Access(path, mode); err != nil {
		return fmt.Errorf("cannot write to %s: %w", path, err)
	}
	return nil
}

// CheckOwner returns an error if this process may not read and write the file at path, because another user has it.
// The message advises to take over all of top.
func CheckOwner(path, top string) error {
	var status unix.Stat_t
	if unix.Lstat(path, &status) != nil || int(status.Uid) == os.Geteuid() ||
		!errors.Is(unix.Access(path, unix.R_OK|unix.W_OK), unix.EACCES) {
		return nil
	}
	self := userName(os.Geteuid())
	return fmt.Errorf("cannot write to %s: %w: it belongs to %s, and lockd runs as %s. If that is the node's user, "+
		"run: sudo chown -R %[4]s: %[5]s", path, fs.ErrPermission, userName(int(status.Uid)), self, top)
}

func userName(uid int) string {
	if found, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return found.Username
	}
	return strconv.Itoa(uid)
}
