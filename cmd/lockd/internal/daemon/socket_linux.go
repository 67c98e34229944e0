package daemon

import (
	"cmp"
	"syscall"

	"golang.org/x/sys/unix"
)

// limitUnacknowledged has the kernel give up a connection whose client does not acknowledge
// data. Keepalive probes are sent only while no data is on its way.
func limitUnacknowledged(_, _ string, socket syscall.RawConn) error {
	var failed error
	err := socket.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(clientGone.Milliseconds()))
	})
	return cmp.Or(err, failed)
}
