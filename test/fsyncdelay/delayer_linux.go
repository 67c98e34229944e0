package fsyncdelay

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// stopCheckMS is how often serve checks whether it must stop.
const stopCheckMS = 20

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

// Attach delays the fsyncs of the calling goroutine and of the processes that it starts. It locks the
// goroutine to its thread for good. Call detach after the processes have exited, and then let the
// goroutine exit. The error wraps errors.ErrUnsupported if the kernel refuses the filter.
func (d *Delayer) Attach() (detach func(), err error) {
	listener, err := filterThread()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var server sync.WaitGroup
	server.Go(func() { d.serve(ctx, listener) })
	return func() {
		cancel()
		server.Wait()
		_ = unix.Close(listener)
	}, nil
}

// filterThread makes the fsyncs of this goroutine and of the processes that it starts wait for a
// response on the returned descriptor. It locks the goroutine to its thread for good, so that the
// runtime discards the thread together with the goroutine.
func filterThread() (listener int, err error) {
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, fmt.Errorf("prctl: %w", err)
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
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, fmt.Errorf("a slow disk needs Linux 5.19 with seccomp (%v): %w", errno, errors.ErrUnsupported)
	}
	return int(fd), nil
}

// serve lets each call continue after the delay, until ctx is done.
func (d *Delayer) serve(ctx context.Context, listener int) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for ctx.Err() == nil {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(ready, stopCheckMS); err != nil || ready[0].Revents&unix.POLLIN == 0 {
			continue
		}
		var call notification
		if ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) != nil {
			continue // a signal has interrupted the call, and the process repeats it
		}
		delay := time.Duration(d.delay.Load())
		if delay > 0 {
			d.delayed.Add(1)
		}
		calls.Go(func() {
			select {
			case <-time.After(delay):
			case <-ctx.Done():
			}
			proceed := response{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND,
				unsafe.Pointer(&proceed)) // fails if the process was killed
		})
	}
}

func ioctl(fd int, request uintptr, argument unsafe.Pointer) error {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(argument))
		if errno == 0 {
			return nil
		}
		if !errors.Is(errno, unix.EINTR) {
			return errno
		}
	}
}
