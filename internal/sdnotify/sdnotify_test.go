package sdnotify

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockd/test/testenv"
)

func monotonic() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)
	return time.Duration(now.Nano())
}

// manager is the socket of a service manager.
type manager struct {
	t    *testing.T
	conn *net.UnixConn
}

func listen(t *testing.T, name string) *manager {
	t.Helper()
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &manager{t, conn}
}

func (m *manager) next() string {
	m.t.Helper()
	if err := m.conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		m.t.Fatal(err)
	}
	state := make([]byte, 1000)
	n, err := m.conn.Read(state)
	if err != nil {
		m.t.Fatal(err)
	}
	return string(state[:n])
}

func TestTheServiceManagerIsTold(t *testing.T) {
	for _, socket := range []string{filepath.Join(testenv.ShortDir(t), "notify"), "@lockd-sdnotify-" + strconv.Itoa(os.Getpid())} {
		m := listen(t, socket)
		n := New([]string{"A=b", "NOTIFY_SOCKET=" + socket}, 1)
		if err := n.Send(Ready); err != nil {
			t.Fatal(err)
		}
		if got := m.next(); got != "READY=1" {
			t.Errorf("%q", got)
		}
		before := monotonic().Microseconds()
		if err := n.Reloading(); err != nil {
			t.Fatal(err)
		}
		text := m.next()
		at, found := strings.CutPrefix(text, "RELOADING=1\nMONOTONIC_USEC=")
		if usec, err := strconv.ParseInt(at, 10, 64); !found || err != nil || usec < before || usec > monotonic().Microseconds() {
			t.Errorf("%q", text)
		}
	}
}

func TestWithoutAServiceManagerNothingHappens(t *testing.T) {
	n := New([]string{"WATCHDOG_USEC=1000000"}, 1)
	if err := n.Send(Ready); err != nil || n.WatchdogInterval() != 0 {
		t.Errorf("%v, %v", err, n.WatchdogInterval())
	}
}

func TestTheWatchdogIsForOneProcess(t *testing.T) {
	for _, c := range []struct {
		env  []string
		want time.Duration
	}{
		{[]string{"WATCHDOG_USEC=60000000"}, time.Minute},
		{[]string{"WATCHDOG_USEC=60000000", "WATCHDOG_PID=7"}, time.Minute},
		{[]string{"WATCHDOG_PID=8", "WATCHDOG_USEC=60000000"}, 0},
		{[]string{"WATCHDOG_PID=7"}, 0},
		{[]string{"WATCHDOG_USEC=soon"}, 0},
	} {
		if got := New(append(c.env, "NOTIFY_SOCKET=/nonexistent"), 7).WatchdogInterval(); got != c.want {
			t.Errorf("%q: %v, want %v", c.env, got, c.want)
		}
	}
}

func TestOtherProgramsCannotSpeakForThisOne(t *testing.T) {
	for _, name := range []string{"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"} {
		t.Setenv(name, "1")
	}
	HideEnvironment()
	for _, e := range os.Environ() {
		if strings.HasPrefix(e, "NOTIFY_") || strings.HasPrefix(e, "WATCHDOG_") {
			t.Error(e)
		}
	}
}
