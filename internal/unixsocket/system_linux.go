package unixsocket

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// maxAddressBytes is the length of sun_path without the zero at its end.
const maxAddressBytes = 107

// shorten returns a name for path that fits into the address of a socket. The name is valid
// until the caller calls done.
func shorten(path string) (name string, done func(), err error) {
	if len(path) <= maxAddressBytes {
		return path, func() {}, nil
	}
	directory, err := os.OpenFile(filepath.Dir(path), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", directory.Fd(), filepath.Base(path)), func() { _ = directory.Close() }, nil
}

// peerUser returns the user id of the process that has made the connection.
func peerUser(conn *net.UnixConn) (int, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var peer *unix.Ucred
	var failed error
	err = raw.Control(func(fd uintptr) {
		peer, failed = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	if err := cmp.Or(err, failed); err != nil {
		return 0, err
	}
	return int(peer.Uid), nil
}
