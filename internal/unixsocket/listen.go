//go:build unix

package unixsocket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// ErrInUse says that a running process serves the socket.
var ErrInUse = errors.New("a running process serves this socket")

// LockSuffix follows the path of a socket in the name of its lock file.
const LockSuffix = ".lock"

// Logger is the part of hclog.Logger that a listener needs. The client imports this package, so an
// import of hclog would end up in the go.sum of every user.
type Logger interface {
	Warn(message string, args ...any)
}

// Listen makes a socket at path and serves it. It replaces the socket of a process that has
// ended, and returns ErrInUse if a process still serves it. To tell one from the other, it locks
// the file PATH.lock, which stays there. The listener closes the connections of other users than
// root and that of this process. Its Close removes the socket.
func Listen(path string, logger Logger) (_ net.Listener, err error) {
	lock, err := os.OpenFile(path+LockSuffix, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = lock.Close()
		}
	}()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		return nil, fmt.Errorf("%s: %w", path, ErrInUse)
	} else if err != nil {
		return nil, fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	if err := removeStale(path); err != nil {
		return nil, err
	}
	name, done, err := shorten(path)
	if err != nil {
		return nil, err
	}
	defer done()
	inner, err := net.ListenUnix("unix", &net.UnixAddr{Name: name, Net: "unix"})
	if err != nil {
		return nil, err
	}
	inner.SetUnlinkOnClose(false) // the short name may lead elsewhere by then
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, inner.Close(), os.Remove(path))
	}
	return &listener{UnixListener: inner, path: path, lock: lock, logger: logger}, nil
}

// IsServed reports whether a process accepts connections at path.
func IsServed(path string) bool {
	conn, err := Dial(context.Background(), path)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

// CheckLength returns an error if path is too long for Listen. Its directory must exist.
func CheckLength(path string) error {
	name, done, err := shorten(path)
	if err != nil {
		return err
	}
	defer done()
	if len(name) >= len(unix.RawSockaddrUnix{}.Path) {
		return errors.New("the name is too long for a socket: choose a shorter one")
	}
	return nil
}

// removeStale removes the socket of a process that has ended.
func removeStale(path string) error {
	file, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case file.Mode()&fs.ModeSocket == 0:
		return fmt.Errorf("%s is not a socket: remove it, or choose another path", path)
	}
	return os.Remove(path)
}

type listener struct {
	*net.UnixListener
	path string
	// lock is locked as long as the socket is served.
	lock   *os.File
	logger Logger
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		user, err := peerUser(conn)
		if err == nil && (user == 0 || user == os.Geteuid()) {
			return conn, nil
		}
		l.logger.Warn("refused a connection to the Unix socket, which is for root and the user of this process", "uid", user, "error", err)
		_ = conn.Close()
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	if err := l.UnixListener.Close(); err != nil {
		return err // it was closed before, and the socket may be another's
	}
	err := os.Remove(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil // the service manager removes the whole directory
	}
	return errors.Join(err, l.lock.Close())
}
