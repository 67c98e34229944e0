//go:build amd64 || arm64

package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file lets a test decide about each write of a child process, with seccomp_unotify(2). The
// child runs the real stores on a real file system. Strace could inject the same faults, but counts
// the calls of each thread apart, and goroutines change threads.

// writeCalls are the system calls with which Go changes files.
var writeCalls = map[int32]string{
	unix.SYS_WRITE: "write", unix.SYS_PWRITE64: "pwrite", unix.SYS_FSYNC: "fsync", unix.SYS_FDATASYNC: "fdatasync",
	unix.SYS_FALLOCATE: "fallocate", unix.SYS_FTRUNCATE: "ftruncate", unix.SYS_OPENAT: "create",
	unix.SYS_MKDIRAT: "mkdir", unix.SYS_RENAMEAT: "rename", unix.SYS_RENAMEAT2: "rename", unix.SYS_UNLINKAT: "unlink",
}

// parentSocket is the descriptor in the child over which it sends the filter's listener.
const parentSocket = 3

// notification and response are the kernel's seccomp_notif and seccomp_notif_resp.
type notification struct {
	id        uint64
	thread, _ uint32
	number    int32
	_         uint32
	_         uint64
	args      [6]uint64
}

type response struct {
	id    uint64
	_     int64
	errno int32
	flags uint32
}

// submitWrites makes each later write of this process wait for the decision of its parent.
func submitWrites() error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the number of the call
	for number := range writeCalls {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: uint32(number), Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_TSYNC |
		unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return unix.Sendmsg(parentSocket, []byte{0}, unix.UnixRights(int(listener)), nil, 0)
}

// A write is a system call of the child that has not begun yet.
type write struct {
	notification
	// call is a value of writeCalls. file is the name of the file, if the call takes a descriptor.
	call, file string
}

func (w *write) String() string { return strings.TrimSpace(w.call + " " + w.file) }

func (w *write) proc(name string) string { return fmt.Sprintf("/proc/%d/%s", w.thread, name) }

// describe reports whether the call changes a file below dir. The child passes no other paths.
func (w *write) describe(dir string) bool {
	switch w.call = writeCalls[w.number]; w.call {
	case "create":
		return w.args[2]&unix.O_CREAT != 0
	case "mkdir", "rename", "unlink":
		return true
	}
	path, _ := os.Readlink(w.proc(fmt.Sprint("fd/", w.args[0])))
	w.file = filepath.Base(path)
	return strings.HasPrefix(path, dir)
}

// size is how many bytes a pwrite has.
func (w *write) size() int { return int(w.args[2]) }

// writePart carries out the first n bytes of a pwrite.
func (w *write) writePart(t *testing.T, n int) {
	t.Helper()
	memory, err := os.Open(w.proc("mem"))
	must(t, err)
	defer memory.Close()
	file, err := os.OpenFile(w.proc(fmt.Sprint("fd/", w.args[0])), os.O_WRONLY, 0)
	must(t, err)
	defer file.Close()
	part := make([]byte, n)
	_, err = memory.ReadAt(part, int64(w.args[1]))
	must(t, err)
	_, err = file.WriteAt(part, int64(w.args[3]))
	must(t, err)
}

// A verdict says what becomes of a write.
type verdict int

const (
	proceed verdict = iota
	noSpace
	kill
)

// intercept runs child, which must call submitWrites, and asks decide about each write below dir. It
// returns the child's output.
func intercept(t *testing.T, child *exec.Cmd, dir string, decide func(*write) verdict) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(dir) // /proc shows resolved paths
	must(t, err)
	sockets, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	must(t, err)
	defer unix.Close(sockets[0])
	theirs := os.NewFile(uintptr(sockets[1]), "socket")
	var output bytes.Buffer
	child.Stdout, child.Stderr, child.ExtraFiles = &output, &output, []*os.File{theirs}
	// A signal would restart a waiting call, which would then count twice.
	child.Env = append(child.Environ(), "GODEBUG=asyncpreemptoff=1", "GORACE=atexit_sleep_ms=0")
	must(t, errors.Join(child.Start(), theirs.Close()))
	func() {
		defer func() {
			_ = child.Process.Kill() // it may have exited
			_ = child.Wait()         // the output says how
		}()
		supervise(t, sockets[0], dir, decide)
	}()
	return output.String()
}

// supervise returns when the child has exited or is to be killed.
func supervise(t *testing.T, socket int, dir string, decide func(*write) verdict) {
	t.Helper()
	control := make([]byte, unix.CmsgSpace(4))
	_, size, _, _, err := unix.Recvmsg(socket, make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC)
	must(t, err)
	messages, err := unix.ParseSocketControlMessage(control[:size])
	if must(t, err); len(messages) == 0 {
		return
	}
	rights, err := unix.ParseUnixRights(&messages[0])
	must(t, err)
	listener := rights[0]
	defer unix.Close(listener) // the child has a copy, so its calls go on waiting
	for {
		events := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}, {Fd: int32(socket), Events: unix.POLLIN}}
		if ready, err := unix.Poll(events, 60_000); err == unix.EINTR {
			continue
		} else if ready <= 0 {
			t.Fatalf("the child hangs: %v", err)
		}
		if events[1].Revents != 0 {
			return
		}
		var w write
		if events[0].Revents&unix.POLLIN == 0 ||
			ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&w.notification)) != 0 {
			continue // the child is exiting
		}
		answer := response{id: w.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		if w.describe(dir) {
			switch decide(&w) {
			case kill:
				return
			case noSpace:
				answer = response{id: w.id, errno: -int32(unix.ENOSPC)}
			}
		}
		ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&answer)) // fails if the child is exiting
	}
}

func ioctl(fd int, request uintptr, argument unsafe.Pointer) unix.Errno {
	for {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(argument)); errno != unix.EINTR {
			return errno
		}
	}
}
