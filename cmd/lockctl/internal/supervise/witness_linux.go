//go:build !noproc

package supervise

import (
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// startWitness returns nil if there can be none. The calling thread must be locked, and the witness ends with it.
//
// The witness is a bare copy of this process, because another start of the program would take 10 ms, in which
// it would miss signals. It sends no SIGCHLD, so reap does not wait for it.
func startWitness() *witness {
	var all, before unix.Sigset_t
	for i := range all.Val {
		all.Val[i]--
	}
	read, write, err := os.Pipe()
	if err != nil {
		return nil
	}
	defer write.Close()
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &all, &before) // the arguments are valid
	pid, errno := forkWitness(write.Fd(), uintptr(os.Getpid()), &all)
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
	runtime.KeepAlive(write)
	if errno != 0 {
		_ = read.Close() // nothing was read
		return nil
	}
	w := &witness{int(pid), make(chan syscall.Signal, 64)}
	go func() {
		defer read.Close()
		for number := []byte{0}; ; w.reported <- syscall.Signal(number[0]) {
			if _, err := read.Read(number); err != nil {
				return
			}
		}
	}()
	return w
}

// forkWitness returns only in the parent. The child has no runtime: it must neither allocate nor grow its stack.
//
//go:nosplit
//go:norace
//go:nocheckptr
func forkWitness(pipe, parent uintptr, all *unix.Sigset_t) (uintptr, syscall.Errno) {
	pid, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, 0, 0, 0, 0, 0, 0)
	if pid != 0 || errno != 0 {
		return pid, errno
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_PRCTL, unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0, 0)
	if now, _, _ := syscall.RawSyscall6(unix.SYS_GETPPID, 0, 0, 0, 0, 0, 0); now == parent {
		for errno == 0 || errno == unix.EINTR {
			const setBytes = 8
			var got uintptr
			got, _, errno = syscall.RawSyscall6(unix.SYS_RT_SIGTIMEDWAIT, uintptr(unsafe.Pointer(all)), 0, 0, setBytes, 0, 0)
			if number := byte(got); errno == 0 {
				_, _, errno = syscall.RawSyscall6(unix.SYS_WRITE, pipe, uintptr(unsafe.Pointer(&number)), 1, 0, 0, 0)
			}
		}
	}
	for {
		_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 0, 0, 0, 0, 0, 0)
	}
}

// end waits for the end of the witness, because process 1 of a container may not.
func (w *witness) end() {
	if w != nil {
		_ = syscall.Kill(w.pid, syscall.SIGKILL)
		_, _ = syscall.Wait4(w.pid, nil, unix.WALL, nil)
	}
}
