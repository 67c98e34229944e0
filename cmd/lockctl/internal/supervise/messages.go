package supervise

import (
	"encoding/gob"
	"io"
	"syscall"
	"time"
)

// launch is the first message to the supervisor: what to run. One without Path only replaces Will, and another follows.
type launch struct {
	Will      []byte
	Path      string
	Args, Env []string
	Policy    Policy
	// Deadline is when SIGKILL is due, in terms of uptime; 0 is never.
	Deadline time.Duration
}

// launched is the response to a launch. It has PID, Errno or Late.
type launched struct {
	PID int
	// Group is the command's process group if it has one of its own, and else 0.
	Group int
	Errno syscall.Errno
	// Late says that the command was not started, because the deadline was over. Another launch
	// may follow.
	Late bool
}

// order is every later message to the supervisor.
type order struct {
	Kind     orderKind
	Deadline time.Duration
	Signal   syscall.Signal
	Within   time.Duration
}

type orderKind int

const (
	// orderHeartbeat sets Deadline.
	orderHeartbeat orderKind = iota + 1
	// orderForward reports that the parent has got Signal.
	orderForward
	// orderStop stops the job as its Policy says.
	orderStop
	// orderAbort stops all processes at once, and kills them after Within at the latest.
	orderAbort
	// orderProbed is the response to reportProbe.
	orderProbed
	// orderStay dismisses a supervisor that has reported MustStay.
	orderStay
)

// report is every later message from the supervisor.
type report struct {
	Kind reportKind
	// Processes names the processes that the report is about, for people.
	Processes string
	// Outcome is what is known so far.
	Outcome Outcome
	// MustStay, in reportDetached, says that the supervisor must stay the parent of these daemons.
	MustStay bool
}

type reportKind int

const (
	// reportExited says that the command has exited.
	reportExited reportKind = iota + 1
	// reportRefused names processes that may not be sent a forwarded signal.
	reportRefused
	// reportWaiting names the processes for which the job waits after the command has exited.
	reportWaiting
	// reportDetached names the daemons that may keep running after the job.
	reportDetached
	// reportStopping names the processes that a cancelled command has left.
	reportStopping
	// reportClearing names the workers that a failed command has left.
	reportClearing
	// reportKilled names the processes that got SIGKILL.
	reportKilled
	// reportSurvivors names processes that SIGKILL does not stop.
	reportSurvivors
	// reportFinished says that no process is left.
	reportFinished
	// reportProbe asks the parent to forward the signals that it has got so far.
	reportProbe
)

// A link carries messages between the parent and the supervisor. It uses gob, because JSON would
// change an argument that is not UTF-8. Several goroutines may send.
type link struct {
	encoder *gob.Encoder
	decoder *gob.Decoder
}

func newLink(socket io.ReadWriter) link { return link{gob.NewEncoder(socket), gob.NewDecoder(socket)} }

// send fails only if the other process has exited, which the next receive notices.
func (l link) send(message any) { _ = l.encoder.Encode(message) }

// receive returns a new value each time, because gob does not overwrite a field with zero.
func receive[Message any](l link) (Message, error) {
	var message Message
	err := l.decoder.Decode(&message)
	return message, err
}
