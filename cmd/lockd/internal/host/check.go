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
	"lockd/internal/auditlog"
	"lockd/internal/unixsocket"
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
	dataDir, _ := filepath.Abs(c.DataDir)
	var dataErr error
	if existing := dataDir; datadir.Exists(dataDir) || !willExist(dataDir) {
		for !datadir.Exists(existing) {
			existing = filepath.Dir(existing)
		}
		dataErr = refusePath("--data-dir", c.DataDir, checkDirectory(existing))
	}
	isPending := func(dir string) bool {
		dir, _ = filepath.Abs(dir)
		return !datadir.Exists(dir) && (IsWithin(dataDir, dir) || willExist(dir))
	}
	return errors.Join(dataErr, CheckOutputs(c, isPending))
}

// CheckOutputs is CheckPaths for the audit log and the socket. It ignores a file if skip returns true for its
// directory.
func CheckOutputs(c *config.Config, skip func(dir string) bool) error {
	var problems []error
	if c.AuditLog != "" && !skip(filepath.Dir(c.AuditLog)) {
		problems = append(problems, refusePath("--audit-log", c.AuditLog, checkAuditLog(c.AuditLog)))
	}
	if c.Socket != "" && !skip(filepath.Dir(c.Socket)) {
		problems = append(problems, refusePath("--socket", c.Socket, checkSocket(c.Socket)))
	}
	if c.Socket != "" && filepath.Clean(c.Socket) == filepath.Clean(c.AuditLog) {
		problems = append(problems, refusePath("--socket", c.Socket, errors.New("--audit-log has this name, too")))
	}
	return errors.Join(problems...)
}

// refusePath returns nil if err is nil.
func refusePath(flag, path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %s %s: %w", config.ErrUsage, flag, path, err)
}

func checkAuditLog(path string) error {
	if IsSameFile(path, "/dev/stdout") || IsSameFile(path, "/dev/stderr") { // the node has other ones
		return nil
	}
	if err := checkFile(path); err != nil {
		return err
	}
	return auditlog.Check(path)
}

func checkSocket(path string) error {
	if err := checkDirectory(filepath.Dir(path)); err != nil {
		return err
	}
	if status, err := os.Lstat(path); err == nil && status.Mode()&fs.ModeSocket == 0 {
		return errors.New("another kind of file has this name")
	}
	return cmp.Or(unixsocket.CheckLength(path), checkFile(path+unixsocket.LockSuffix))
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
	case errors.Is(err, fs.ErrNotExist):
		return checkDirectory(filepath.Dir(followLinks(path)))
	case err != nil:
		return cmp.Or(checkDirectory(filepath.Dir(path)), err)
	case status.IsDir():
		return errors.New("that is a directory: name a file")
	case status.Mode()&fs.ModeSocket != 0:
		return errors.New("that is a socket: name a file")
	}
	return cmp.Or(CheckOwner(path, path), checkAccess(path, unix.R_OK|unix.W_OK))
}

// followLinks returns where a file would be created at path, which may be a link to a missing file. The links
// must not form a loop.
func followLinks(path string) string {
	target, err := os.Readlink(path)
	if err != nil {
		return path
	}
	if !filepath.IsAbs(target) {
		dir, _ := filepath.EvalSymlinks(filepath.Dir(path)) // it contains the link, so it exists
		target = filepath.Join(dir, target)
	}
	return followLinks(target)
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
