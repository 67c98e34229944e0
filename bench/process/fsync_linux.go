package process

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// notification and response are struct seccomp_notif and struct seccomp_notif_resp of
// seccomp_unotify(2).
type (
	notification struct {
		id uint64
		_  [72]byte
	}
	response struct {
		id    uint64
		_     [12]byte
		flags uint32
	}
)

// attach delays the fsyncs of the processes that this thread starts. The caller must be locked to its
// thread for good, so that the runtime discards the filtered thread. Call detach after the processes
// have exited.
func (d *SlowDisk) attach() (detach func(), err error) {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, fmt.Errorf("prctl: %w", err)
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// As with a real disk, only a fatal signal interrupts the wait.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, fmt.Errorf("a slow disk needs Linux 5.19 with seccomp (%v): %w", errno, errors.ErrUnsupported)
	}
	var detached atomic.Bool
	var server sync.WaitGroup
	server.Go(func() { d.serve(listener, &detached) })
	return func() {
		detached.Store(true)
		server.Wait()
		_ = unix.Close(int(listener))
	}, nil
}

// serve lets each call continue after the delay, until detached is set.
func (d *SlowDisk) serve(listener uintptr, detached *atomic.Bool) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for !detached.Load() {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(ready, detachPollMS); err != nil || ready[0].Revents&unix.POLLIN == 0 {
			continue
		}
		var call notification
		if ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) != 0 {
			continue // a signal has interrupted the call, and the process repeats it
		}
		calls.Go(func() {
			time.Sleep(time.Duration(d.delay.Load()))
			proceed := response{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&proceed)) // fails after a kill
		})
	}
}

func ioctl(fd, request uintptr, argument unsafe.Pointer) unix.Errno {
	for {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(argument)); errno != unix.EINTR {
			return errno
		}
	}
}
