package sdnotify

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// The states of a service.
const (
	Ready    = "READY=1"
	Stopping = "STOPPING=1"
	// Watchdog must come once in each WatchdogInterval.
	Watchdog = "WATCHDOG=1"
)

const (
	socketVariable   = "NOTIFY_SOCKET"
	intervalVariable = "WATCHDOG_USEC"
	pidVariable      = "WATCHDOG_PID"
	// sendTimeout limits how long a busy service manager may delay its caller.
	sendTimeout = time.Second
)

// Notifier sends states to the service manager. All methods may be called from any goroutine.
type Notifier struct {
	// socket is a path, or an abstract name that begins with "@"; "" means that nobody listens.
	socket   string
	watchdog time.Duration
}

// New returns the notifier for a process with that environment and process id.
func New(env []string, pid int) *Notifier {
	variables := make(map[string]string)
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		variables[name] = value
	}
	n := &Notifier{socket: variables[socketVariable]}
	watched := cmp.Or(variables[pidVariable], strconv.Itoa(pid)) == strconv.Itoa(pid)
	if interval, err := strconv.ParseInt(variables[intervalVariable], 10, 64); err == nil && watched && n.socket != "" {
		n.watchdog = time.Duration(interval) * time.Microsecond
	}
	return n
}

// HideEnvironment keeps programs that this process starts from speaking for it.
func HideEnvironment() {
	for _, name := range []string{socketVariable, intervalVariable, pidVariable} {
		_ = os.Unsetenv(name) // fails for malformed names only
	}
}

// WatchdogInterval returns the time after which the service manager ends a process that has not
// sent Watchdog, or 0 if it does not watch.
func (n *Notifier) WatchdogInterval() time.Duration { return n.watchdog }

// Reloading says that the process reads its configuration anew. Send Ready afterwards.
func (n *Notifier) Reloading() error {
	var now unix.Timespec // the service manager tells one reload from the next by this clock
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return fmt.Errorf("read CLOCK_MONOTONIC: %w", err)
	}
	return n.Send(fmt.Sprintf("RELOADING=1\nMONOTONIC_USEC=%d", now.Nano()/1000))
}

// Send sends one state.
func (n *Notifier) Send(state string) error {
	if n.socket == "" {
		return nil
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: n.socket, Net: "unixgram"})
	if err == nil {
		defer conn.Close()
		_ = conn.SetWriteDeadline(time.Now().Add(sendTimeout)) // it fails only if the write does, too
		_, err = conn.Write([]byte(state))
	}
	if err != nil {
		return fmt.Errorf("tell the service manager %s: %w", state, err)
	}
	return nil
}
