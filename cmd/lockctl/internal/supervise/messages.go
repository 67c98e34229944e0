package supervise

import (
	"bufio"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// launch is the first message to the supervisor: what to run.
type launch struct {
	Path       string
	Args, Env  []string
	StopSignal syscall.Signal
	KillAfter  time.Duration
	Mixed      bool
	// Deadline is when SIGKILL is due, in terms of uptime; 0 is never.
	Deadline time.Duration
}

// order is every later message to the supervisor. It asks for one thing.
type order struct {
	// Deadline is a new one.
	Deadline time.Duration
	// Forward is a signal that this program got.
	Forward syscall.Signal
	// Stop asks to end all processes. With Gently, Config.Mixed applies.
	Stop, Gently bool
}

// report is a message from the supervisor. The answer to a launch has PID, Errno or Late.
type report struct {
	PID   int
	Errno syscall.Errno
	// Late says that the command was not started, because the deadline was over. Another launch
	// may follow.
	Late bool
	// Ended is when the command has ended with Status, in terms of uptime.
	Ended  time.Duration
	Status syscall.WaitStatus
	// Overdue says that the supervisor killed the command at the deadline, without an order to stop.
	Overdue bool
	// Refused names processes that may not be sent a forwarded signal.
	Refused string
	// Survivors names processes that SIGKILL does not end.
	Survivors string
	// Finished says that no process is left since Ended, and Killed that SIGKILL was
	// needed.
	Finished, Killed bool
}

// write sends a message, each field as a line in Go's syntax. JSON cannot carry every argument, and encoding/gob
// takes a twentieth of a job to start.
func write(w io.Writer, message any) error {
	var lines []byte
	for _, field := range reflect.ValueOf(message).Fields() {
		lines = fmt.Appendf(lines, "%#v\n", field)
	}
	_, err := w.Write(lines)
	return err
}

// read sets all fields of a message to what write has sent.
func read(r *bufio.Reader, message any) error {
	for _, field := range reflect.ValueOf(message).Elem().Fields() {
		line, err := r.ReadString('\n')
		if err != nil {
			return err
		}
		switch to := field.Addr().Interface().(type) {
		case *[]string:
			*to = quotedIn(line)
		case *string:
			*to, err = strconv.Unquote(strings.TrimSpace(line))
		default:
			_, err = fmt.Sscan(line, to)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func quotedIn(line string) (all []string) {
	for at := strings.IndexByte(line, '"'); at >= 0; at = strings.IndexByte(line, '"') {
		quoted, _ := strconv.QuotedPrefix(line[at:]) // write has quoted it
		text, _ := strconv.Unquote(quoted)
		all, line = append(all, text), line[at+max(1, len(quoted)):]
	}
	return all
}
