package daemon

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/test/testenv"
)

// maintenanceTest is a maintenance in virtual time, with the socket of a service manager.
type maintenanceTest struct {
	*maintenance
	t       *testing.T
	log     bytes.Buffer
	hangups chan os.Signal
	manager *net.UnixConn
}

func withMaintenance(t *testing.T, test func(m *maintenanceTest)) {
	path := filepath.Join(testenv.ShortDir(t), "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "60000000")
	t.Setenv("WATCHDOG_PID", "")
	testenv.Bubble(t, func(t *testing.T) {
		m := &maintenanceTest{t: t, hangups: make(chan os.Signal, 1), manager: manager}
		m.maintenance = &maintenance{
			logger:  hclog.New(&hclog.LoggerOptions{Output: &m.log}),
			Process: &Process{Hangups: m.hangups},
			alive:   func(context.Context) error { return nil },
		}
		test(m)
	})
}

// told returns the first lines of what the service manager has been told.
func (m *maintenanceTest) told() string {
	m.t.Helper()
	synctest.Wait()
	raw, err := m.manager.SyscallConn()
	if err != nil {
		m.t.Fatal(err)
	}
	var states []string
	buffer := make([]byte, 1000)
	err = raw.Control(func(fd uintptr) {
		for {
			n, _, err := syscall.Recvfrom(int(fd), buffer, syscall.MSG_DONTWAIT)
			if err != nil {
				return // all is read
			}
			state, _, _ := strings.Cut(string(buffer[:n]), "\n")
			states = append(states, state)
		}
	})
	if err != nil {
		m.t.Fatal(err)
	}
	return strings.Join(states, " ")
}

func (m *maintenanceTest) wasTold(want string) {
	m.t.Helper()
	if got := m.told(); got != want {
		m.t.Errorf("the service manager was told %q, want %q; log: %s", got, want, &m.log)
	}
}

func TestTheServiceManagerFollowsTheNode(t *testing.T) {
	withMaintenance(t, func(m *maintenanceTest) {
		stop := m.start()
		m.wasTold("READY=1")
		time.Sleep(time.Minute)
		m.wasTold("WATCHDOG=1 WATCHDOG=1")
		stop()
		m.wasTold("STOPPING=1")
	})
}

func TestTheWatchdogIsNotFedWhileTheNodeHangs(t *testing.T) {
	withMaintenance(t, func(m *maintenanceTest) {
		m.alive = func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}
		defer m.start()()
		time.Sleep(10 * time.Minute)
		m.wasTold("READY=1")
	})
}

func TestAHangupReadsAllFilesAnewAndEndsNothing(t *testing.T) {
	withMaintenance(t, func(m *maintenanceTest) {
		read := 0
		broken := func() error {
			read++
			return errors.New("bad.key: no PEM data")
		}
		m.reload = []func() error{broken, broken}
		defer m.start()()
		m.hangups <- syscall.SIGHUP
		m.wasTold("READY=1 RELOADING=1 READY=1")
		if read != 2 || strings.Count(m.log.String(), "bad.key: no PEM data") != 2 {
			m.t.Errorf("%d files were read; log: %s", read, &m.log)
		}
	})
}

func TestAnExpiredCertificateIsReportedOnceADay(t *testing.T) {
	folder := t.TempDir()
	withMaintenance(t, func(m *maintenanceTest) {
		cert, key := filepath.Join(folder, "crt"), filepath.Join(folder, "key")
		writeCertificate(m.t, cert, key, "old", 36*time.Hour)
		var err error
		if m.Certificate, err = LoadCertificate(cert, key); err != nil {
			m.t.Fatal(err)
		}
		m.Certificate.logger = m.logger
		m.t.Setenv("WATCHDOG_USEC", "") // the test does not read the socket, which would fill up
		stop := m.start()
		time.Sleep(3*expiryCheck + time.Hour)
		stop()
		if got := strings.Count(m.log.String(), "has expired"); got != 2 {
			m.t.Errorf("%d warnings, want 2: %s", got, &m.log)
		}
	})
}

func TestAServiceManagerThatReadsNothingBlocksNoMessage(t *testing.T) {
	path := filepath.Join(testenv.ShortDir(t), "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	for err == nil {
		err = notify("WATCHDOG=1")
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
}
