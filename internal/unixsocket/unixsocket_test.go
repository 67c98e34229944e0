//go:build unix

package unixsocket

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"lockd/test/testenv"
)

// serve answers each connection to path with "hello" until the test ends.
func serve(t *testing.T, path string) net.Listener {
	t.Helper()
	l, err := Listen(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(conn, "hello")
			_ = conn.Close()
		}
	}()
	t.Cleanup(func() {
		_ = l.Close()
		<-ended
	})
	return l
}

func ask(t *testing.T, path string) (string, error) {
	t.Helper()
	conn, err := Dial(t.Context(), path)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	text, err := io.ReadAll(conn)
	return string(text), err
}

func TestALongPathWorks(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems have no /proc/self/fd for directories: run the test on Linux")
	}
	folder := filepath.Join(t.TempDir(), strings.Repeat("long/", 60))
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(folder, "lockd.sock")
	l := serve(t, path)
	if text, err := ask(t, path); text != "hello" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the socket stays: %v", err)
	}
}

func TestOnlyTheSocketOfAnEndedProcessIsReplaced(t *testing.T) {
	path := filepath.Join(testenv.ShortDir(t), "lockd.sock")
	ended, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	ended.SetUnlinkOnClose(false)
	if err := ended.Close(); err != nil {
		t.Fatal(err)
	}
	serve(t, path)
	if _, err := Listen(path, slog.New(slog.DiscardHandler)); !errors.Is(err, ErrInUse) {
		t.Errorf("a second listener: %v, want ErrInUse", err)
	}
	if text, err := ask(t, path); text != "hello" || err != nil {
		t.Errorf("the first listener: %q, %v", text, err)
	}
}

func TestAFileThatIsNoSocketStays(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notes")
	if err := os.WriteFile(path, []byte("valuable"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Listen(path, slog.New(slog.DiscardHandler)); err == nil ||
		!strings.Contains(err.Error(), "not a socket") {
		t.Error(err)
	}
	if text, err := os.ReadFile(path); string(text) != "valuable" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
}

func TestNobodyElseMayUseTheSocket(t *testing.T) {
	if os.Getuid() != 0 || runtime.GOOS != "linux" {
		t.Skip("needs root on Linux, to connect as another user")
	}
	folder := testenv.ShortDir(t)
	path := filepath.Join(folder, "lockd.sock")
	serve(t, path)
	if err := os.Chmod(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	if text, err := askAs(t, 65534, path); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("with mode 0600: %q, %v", text, err)
	}
	if err := os.Chmod(path, 0o666); err != nil {
		t.Fatal(err)
	}
	if text, err := askAs(t, 65534, path); text != "" {
		t.Errorf("with mode 0666: %q, %v", text, err)
	}
	if text, err := ask(t, path); text != "hello" || err != nil {
		t.Errorf("as root: %q, %v", text, err)
	}
}

// askAs is ask as another user.
func askAs(t *testing.T, user uintptr, path string) (text string, err error) {
	t.Helper()
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		runtime.LockOSThread() // the thread ends with this goroutine
		const same = ^uintptr(0)
		if _, _, failed := syscall.RawSyscall(syscall.SYS_SETRESUID, same, user, same); failed != 0 {
			err = failed
			return
		}
		text, err = ask(t, path)
	}()
	<-answered
	return text, err
}
