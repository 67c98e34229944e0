package real

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// LosePackets makes the kernel discard all packets to the proxy, until LosePackets(false). Unlike with Drop, a dial
// hangs, and TCP sends everything again later. Recent kernels allow that only with CAP_NET_ADMIN.
func (p *Proxy) LosePackets(losing bool) {
	if err := filterPackets(p.listener.(syscall.Conn), losing); err != nil {
		panic("real: " + err.Error())
	}
	for end := range p.open.Range {
		_ = filterPackets(end.(syscall.Conn), losing) // it may be closed already
	}
}

func filterPackets(socket syscall.Conn, losing bool) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) {
		if losing {
			acceptNothing := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &acceptNothing)
		} else {
			err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
		}
	})
	return errors.Join(closed, err)
}
