package attack

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// spareTheKernel keeps the attacker's end of a connection cheap. A real attacker has a machine of its
// own. Here, gigabytes in its send buffers and its search for free ports would slow down every socket.
func spareTheKernel(_, _ string, conn syscall.RawConn) (err error) {
	control := conn.Control(func(fd uintptr) {
		err = errors.Join(
			unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1),
			unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 16<<10))
	})
	return errors.Join(control, err)
}
